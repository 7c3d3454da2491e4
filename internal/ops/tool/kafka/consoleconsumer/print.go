package consoleconsumer

import (
	"context"
	"errors"
	"math"
	"os/signal"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/message"
)

// printer prints records until there are enough, none comes any more, or the tool is to end.
type printer struct {
	e        *cli.Env
	format   message.Formatter
	most     int
	timeout  time.Duration
	skip     bool   // go on behind a record that cannot be printed
	skipping string // how that is told
	systest  bool
	progress *progress
	source   func(ctx context.Context, c *client.Consumer, most int) ([]*kgo.Record, error)

	printed int
	buf     []byte
}

func newPrinter(e *cli.Env, g *cli.Given) (*printer, error) {
	f, err := formatter(e, g)
	if err != nil {
		return nil, err
	}
	most, err := g.Int("max-messages", math.MaxInt)
	if err != nil {
		return nil, unknown(e, err)
	}
	if most < 0 { // as many as there are
		most = math.MaxInt
	}
	timeout, err := g.Long("timeout-ms", -1)
	if err != nil {
		return nil, err
	}
	return &printer{e: e, format: f, most: most, progress: newProgress(e), source: pollRecords,
		timeout: time.Duration(timeout) * time.Millisecond, systest: g.Has("enable-systest-events")}, nil
}

// unknown is how Apache Kafka's tools begin to tell of a failure that nobody has foreseen.
func unknown(e *cli.Env, err error) error {
	return cli.Wrap(e.Wording("ERROR Unknown error when running consumer:\n", ""), err)
}

// run reads and prints. done is told of each record that has reached standard output, and of each that the formatter refuses.
func (p *printer) run(ctx context.Context, c *client.Consumer, done func(*kgo.Record, error)) error {
	signal.Ignore(syscall.SIGPIPE) // a pipe that is closed ends the tool like anything else: offsets are committed
	err := p.read(ctx, c, done)
	if errors.Is(err, errClosed) {
		p.e.Errorf("Unable to write to standard out, closing consumer.")
		err = nil
	}
	if p.systest {
		p.e.Println("shutdown_complete")
	}
	p.e.Errorf("Processed a total of %d messages", p.printed)
	return err
}

var (
	errClosed = errors.New("standard output is closed")
	errIdle   = errors.New("no record within --timeout-ms")
)

func (p *printer) read(ctx context.Context, c *client.Consumer, done func(*kgo.Record, error)) error {
	for p.printed < p.most {
		records, err := p.poll(ctx, c)
		if err := p.print(records, done); err != nil {
			return err
		}
		const stopping = "ERROR Error processing message, terminating consumer process:\n%v"
		switch {
		case errors.Is(err, errIdle):
			p.e.KafkaOnly().Errorf(stopping, "org.apache.kafka.common.errors.TimeoutException: null") // scripts look for it
			if err := p.progress.explainTimeout(); err != nil {
				p.e.MarkFailed()
				p.e.Hint("%v", err)
			}
			return nil
		case err != nil:
			p.e.MarkFailed()
			p.e.Errorf(p.e.Wording(stopping, "Cannot read records: %v"), err)
			return nil
		case len(records) == 0:
			return nil
		}
		p.progress.noteRecords()
	}
	return nil
}

// poll waits for records; an error may come with some. There are none when the tool is to end.
func (p *printer) poll(ctx context.Context, c *client.Consumer) ([]*kgo.Record, error) {
	limit, cancel := ctx, context.CancelFunc(func() {})
	if p.timeout >= 0 {
		limit, cancel = context.WithTimeout(ctx, p.timeout)
	}
	defer cancel()
	for {
		switch records, err := p.source(limit, c, min(c.MaxPoll, p.most-p.printed)); {
		case len(records) > 0:
			return records, err
		case ctx.Err() != nil:
			return nil, nil
		case err != nil:
			return nil, err
		case limit.Err() != nil:
			return nil, errIdle
		}
	}
}

func pollRecords(ctx context.Context, c *client.Consumer, most int) ([]*kgo.Record, error) {
	f := c.PollRecords(ctx, most)
	return f.Records(), client.FatalFetchError(f)
}

// print writes the records of one poll at once. Only then is done told of them: what is committed must have been printed.
func (p *printer) print(records []*kgo.Record, done func(*kgo.Record, error)) error {
	var fatal error
	results := make([]error, 0, len(records))
	p.buf = p.buf[:0]
	for _, r := range records {
		p.printed++
		text, err := p.format.Append(p.buf, r)
		results = append(results, err)
		if err == nil {
			p.buf = text
			continue
		}
		if !p.skip {
			fatal = unknown(p.e, err)
			break
		}
		p.e.Errorf(p.e.Wording("ERROR Error processing message, %s this message:\n%v", "Cannot print a record, %s it: %v"), p.skipping, err)
	}
	if _, err := p.e.Stdout.Write(p.buf); err != nil {
		return errClosed
	}
	for i, err := range results {
		done(records[i], err)
	}
	return fatal
}
