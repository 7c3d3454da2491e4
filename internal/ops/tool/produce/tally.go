package produce

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

const hintDelay = 3 * time.Second

// tally counts what became of the records.
type tally struct {
	env         *cli.Env
	acknowledge bool
	failed      chan struct{} // closed at the first failure
	stopping    sync.Once
	refusals    client.Refusals

	mu                     sync.Mutex
	sent, settled, written int64
	lastLine               int64 // that was sent
	failure                error // of the earliest line that failed, or that a broker has named
	failedLine             int64
	isNamed                bool
	unwritten, uncertain   []int64 // the lines that failed
	last                   *kgo.Record
}

// observe stops the input as soon as a broker refuses a batch. The library reports its records only later, and
// would meanwhile write newer ones behind the gap.
func (t *tally) observe(address string, resp kmsg.Response) {
	t.refusals.Observe(address, resp)
	if t.refusals.HasAny() {
		t.stop()
	}
}

func (t *tally) stop() { t.stopping.Do(func() { close(t.failed) }) }

func (t *tally) add(line int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sent, t.lastLine = t.sent+1, line
}

func (t *tally) done(line int64, r *kgo.Record, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.settled++
	if err != nil {
		t.fail(line, r, err)
		return
	}
	t.written, t.last = t.written+1, r
	if t.acknowledge {
		const format = `{"line":%d,"topic":%q,"partition":%d,"offset":%d}` + "\n"
		fmt.Fprintf(t.env.Stdout, format, line, r.Topic, r.Partition, r.Offset)
	}
}

func (t *tally) fail(line int64, r *kgo.Record, err error) {
	if client.IsUnwritten(err) {
		t.unwritten = append(t.unwritten, line)
	} else {
		t.uncertain = append(t.uncertain, line)
	}
	t.stop()
	isNamed, err := t.refusals.Explain(r, err)
	if t.failure == nil || isNamed && !t.isNamed || isNamed == t.isNamed && line < t.failedLine {
		t.failure, t.failedLine, t.isNamed = err, line, isNamed
	}
}

// watch explains a stall, because the client library retries in silence.
func (t *tally) watch(ctx context.Context, topic string) {
	for waiting := int64(-1); ; {
		clock.Sleep(ctx, clock.System{}, hintDelay)
		if ctx.Err() != nil {
			return
		}
		t.mu.Lock()
		sent, settled := t.sent, t.settled
		t.mu.Unlock()
		if settled == waiting {
			t.env.Hint("waiting for acknowledgements; "+
				"weir topic describe %s shows whether enough replicas are in sync", topic)
			return
		}
		waiting = -1
		if sent > settled {
			waiting = settled
		}
	}
}

func (t *tally) result(topic string, inputErr error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	var interrupted error
	if errors.Is(inputErr, context.Canceled) { // it is not reported, and would hide the count
		interrupted, inputErr = inputErr, nil
	}
	if t.written < t.sent {
		return short.Failures(t.describeFailure(topic), inputErr)
	}
	if inputErr == nil && t.refusals.HasAny() { // see observe
		inputErr = fmt.Errorf("a broker refused a batch, but took it later; no line after %d was sent", t.lastLine)
	}
	if inputErr != nil {
		return cli.Wrap("stopped after writing "+cli.Count(t.written, "record")+": ", inputErr)
	}
	switch {
	case t.acknowledge:
	case t.written == 1:
		t.env.Errorf("Wrote 1 record to %s-%d at offset %d.", topic, t.last.Partition, t.last.Offset)
	case t.written > 1 && t.lastLine == 1:
		t.env.Errorf("Wrote the tombstone to %d partitions of %s, because the key is in several.", t.written, topic)
	default:
		t.env.Errorf("Wrote %d records to %s.", t.written, topic)
	}
	return interrupted
}

func (t *tally) describeFailure(topic string) *cli.Failure {
	text := fmt.Sprintf("%d of %s acknowledged", t.written, cli.Count(t.sent, "record"))
	switch {
	case t.isNamed:
		text += fmt.Sprintf("; the broker refused line %d: %v", t.failedLine, t.failure)
	case t.failure != nil:
		text += fmt.Sprintf("; the first that failed is from line %d: %v", t.failedLine, t.failure)
	}
	if t.sent > 1 && t.settled == t.sent {
		text += t.describeLines()
	}
	failure := &cli.Failure{Code: 1, Text: text}
	switch {
	case errors.Is(t.failure, kerr.UnknownTopicOrPartition), errors.Is(t.failure, kerr.UnknownTopicID):
		failure.Hint = "topic " + topic + " was probably deleted, together with the acknowledged records"
	case errors.Is(t.failure, kerr.InvalidRecord) && t.sent-t.written > 1:
		failure.Hint = "a broker refuses a whole batch for one record, so the other lines may be valid"
	case errors.Is(t.failure, kerr.PolicyViolation):
		failure.Hint = "a mirror topic refuses producers; weir topic describe shows whether this is one"
	case errors.Is(t.failure, kerr.MessageTooLarge):
		failure.Hint = "the limit is the topic's max.message.bytes, " +
			"unless the client's settings have max.request.size or buffer.memory"
	}
	return failure
}

// describeLines accounts for every line, so that the rest can be written without a duplicate.
func (t *tally) describeLines() (text string) {
	if len(t.unwritten) > 0 {
		text += "\nLines that were not written: " + formatRanges(t.unwritten)
	}
	if len(t.uncertain) > 0 {
		text += "\nLines that may have been written: " + formatRanges(t.uncertain)
	}
	if t.written == 0 {
		return text + fmt.Sprintf("\nNo line after %d was sent.", t.lastLine)
	}
	return text + fmt.Sprintf("\nThe other lines up to %d were written, and no later one was sent.", t.lastLine)
}

// formatRanges returns numbers in a form such as 1-3,7.
func formatRanges(lines []int64) string {
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	var ranges []string
	for len(lines) > 0 {
		n := 1
		for n < len(lines) && lines[n] == lines[n-1]+1 {
			n++
		}
		text := strconv.FormatInt(lines[0], 10)
		if n > 1 {
			text += "-" + strconv.FormatInt(lines[n-1], 10)
		}
		ranges, lines = append(ranges, text), lines[n:]
	}
	return strings.Join(ranges, ",")
}
