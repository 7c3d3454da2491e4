package applications

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// topics must each hold every number exactly once.
var topics = []string{inputTopic, "flink", "streams", "streams-count", "connect-source", "debits", "credits"}

// sinkOutput names the file of Connect's sink, which must hold every number at least once.
const sinkOutput = "connect-sink"

// numberSet holds the numbers of one output.
type numberSet map[int]bool

func (s numberSet) missingUpTo(last int) (missing []int) {
	for number := 1; number <= last; number++ {
		if !s[number] {
			missing = append(missing, number)
		}
	}
	return missing
}

// expectOutput waits until all outputs have the numbers up to last. It reads them from their start, so it also notices
// a record that has vanished. It gives up when none of the missing numbers has arrived for a long time.
func (r *rig) expectOutput(last int) {
	r.Helper()
	reader := r.newClient(kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(pollInterval), kgo.FetchMinBytes(1<<20))
	defer reader.Close()
	outputs := map[string]numberSet{}
	for _, topic := range topics {
		outputs[topic] = numberSet{}
	}
	var previous string
	var progressed time.Time
	for {
		r.readTopics(reader, outputs)
		outputs[sinkOutput] = r.readSink()
		missing := describeMissing(outputs, last)
		switch {
		case missing == "":
			return
		case missing != previous:
			previous, progressed = missing, time.Now()
		case time.Since(progressed) > timeout:
			r.Fatalf("no progress for %v:\n%s", timeout, missing)
		}
	}
}

func describeMissing(outputs map[string]numberSet, last int) string {
	var lines []string
	for name, numbers := range outputs {
		missing := numbers.missingUpTo(last)
		if len(missing) > 0 {
			lines = append(lines, fmt.Sprintf("%s lacks %d of the first %d numbers, between %d and %d",
				name, len(missing), last, missing[0], missing[len(missing)-1]))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func (r *rig) readTopics(reader *kgo.Client, outputs map[string]numberSet) {
	ctx, cancel := context.WithTimeout(r.Context(), pollInterval)
	defer cancel()
	fetches := reader.PollFetches(ctx)
	for _, failure := range fetches.Errors() {
		if !errors.Is(failure.Err, context.DeadlineExceeded) {
			r.Fatalf("cannot read %s-%d: %v", failure.Topic, failure.Partition, failure.Err)
		}
	}
	for _, record := range fetches.Records() {
		number := r.parseNumber(record.Topic, string(record.Value))
		if outputs[record.Topic][number] {
			r.Fatalf("%s-%d repeats %d at offset %d", record.Topic, record.Partition, number, record.Offset)
		}
		outputs[record.Topic][number] = true
	}
}

func (r *rig) readSink() numberSet {
	text, err := os.ReadFile(r.sinkFile())
	r.check(err)
	numbers := numberSet{}
	lines := strings.Split(string(text), "\n")
	for _, line := range lines[:len(lines)-1] { // the last line is not complete
		numbers[r.parseNumber(sinkOutput, line)] = true
	}
	return numbers
}

func (r *rig) parseNumber(output, text string) int {
	number, err := strconv.Atoi(text)
	if err != nil || number < 1 || number > r.feed.count() {
		r.Fatalf("%s has %q, but the input has only the numbers from 1 to %d", output, text, r.feed.count())
	}
	return number
}

// awaitFlinkTransaction returns when Flink has written records that it has not committed yet.
func (r *rig) awaitFlinkTransaction() {
	client := r.newClient()
	defer client.Close()
	r.await("Flink has an open transaction", func() error {
		open, err := kadm.NewClient(client).ListTransactions(r.Context(), nil, []string{"Ongoing"})
		for id := range open {
			if strings.HasPrefix(id, "flink") {
				return nil
			}
		}
		return errors.Join(fmt.Errorf("only %q are open", open.TransactionalIDs()), err)
	})
}
