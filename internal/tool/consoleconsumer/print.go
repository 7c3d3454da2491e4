package consoleconsumer

import (
	"bufio"
	"context"
	"errors"
	"math"
	"os/signal"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
	"weir/internal/tool/message"
)

// printer prints records until there are enough, none comes any more, or the tool is to end.
type printer struct {
	e        *cli.Env
	out      *bufio.Writer
	format   message.Formatter
	most     int
	patience time.Duration
	skip     bool   // go on behind a record that cannot be printed
	skipping string // how that is told
	systest  bool

	printed int
	buf     []byte
}

func newPrinter(e *cli.Env, g *cli.Given) (*printer, error) {
	f, err := formatter(g)
	if err != nil {
		return nil, err
	}
	most, err := g.Int("max-messages", math.MaxInt)
	if err != nil {
		return nil, unknown(err)
	}
	if most < 0 { // as many as there are
		most = math.MaxInt
	}
	patience, err := g.Long("timeout-ms", -1)
	if err != nil {
		return nil, err
	}
	return &printer{e: e, out: bufio.NewWriterSize(e.Stdout, 1<<16), format: f, most: most,
		patience: time.Duration(patience) * time.Millisecond, systest: g.Has("enable-systest-events")}, nil
}

// unknown is how Apache Kafka's tools begin to tell of a failure that nobody has foreseen.
func unknown(err error) error {
	return cli.Wrap("ERROR Unknown error when running consumer:\n", err)
}

// run reads and prints. done, if there is one, is told of each record and whether it could be printed.
func (p *printer) run(ctx context.Context, c *client.Consumer, done func(*kgo.Record, error)) error {
	signal.Ignore(syscall.SIGPIPE) // a pipe that is closed ends the tool like anything else: offsets are committed
	err := p.read(ctx, c, done)
	if flushed := p.out.Flush(); err == nil && flushed != nil {
		err = errClosed
	}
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

var errClosed = errors.New("standard output is closed") // lint: never changed

func (p *printer) read(ctx context.Context, c *client.Consumer, done func(*kgo.Record, error)) error {
	for p.printed < p.most {
		records, err := p.poll(ctx, c)
		if err != nil {
			p.e.Errorf("ERROR Error processing message, terminating consumer process:\n%v", err)
			return nil
		}
		if records == nil {
			return nil
		}
		for _, r := range records {
			p.printed++
			err := p.print(r)
			if done != nil {
				done(r, err)
			}
			if err != nil && !p.skip {
				return unknown(err)
			}
			if err != nil {
				p.e.Errorf("ERROR Error processing message, %s:\n%v", p.skipping, err)
			}
		}
		if p.out.Flush() != nil {
			return errClosed
		}
	}
	return nil
}

// poll waits for records. There are none when the tool is to end.
func (p *printer) poll(ctx context.Context, c *client.Consumer) ([]*kgo.Record, error) {
	limit, cancel := ctx, context.CancelFunc(func() {})
	if p.patience >= 0 {
		limit, cancel = context.WithTimeout(ctx, p.patience)
	}
	defer cancel()
	for {
		f := c.PollRecords(limit, min(c.MaxPoll, p.most-p.printed))
		if records := f.Records(); len(records) > 0 {
			return records, nil
		}
		switch err := client.Broken(f); {
		case ctx.Err() != nil:
			return nil, nil
		case err != nil:
			return nil, err
		case limit.Err() != nil:
			return nil, errors.New("org.apache.kafka.common.errors.TimeoutException: null") // scripts look for it
		}
	}
}

func (p *printer) print(r *kgo.Record) error {
	text, err := p.format.Append(p.buf[:0], r)
	p.buf = text
	if err != nil {
		return err
	}
	_, err = p.out.Write(text)
	if err != nil {
		return errClosed
	}
	return nil
}
