// Package consume is weir consume. It creates no topic, and joins a group only when it is given one.
//
//	consume.go  what to read
//	print.go    decodes, filters and prints records
//	member.go   reads as a member of a group
package consume

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// retryTimeout outlasts a failover. default.api.timeout.ms overrides it.
const retryTimeout = 15 * time.Second

// Options say what is read and how it is printed.
type Options struct {
	Topics     []string
	Partitions []int32 // none for all
	From       reader.Position
	Until      *time.Time
	Last       *int  // read only so many of the newest records
	Count      int64 // stop after so many records; 0 for no limit
	Follow     bool
	Committed  *bool // nil: unless the client settings ask for read_uncommitted
	Group      string
	// FromBeginning is only for a hint: it is the default, and a group's offsets win.
	FromBeginning bool

	Filter       string
	Decoding     func(flag string) string // the values of decode.Flags
	JSON         bool
	Raw          bool   // print the bytes of keys and values instead of decoding them
	Verbose      bool   // print the place, time, headers and key before each value
	KeySeparator string // print the key and this before each value; "" for no key
	Terminal     bool   // standard output is one, so record data must not control it
}

func (o Options) readsCommitted(isolation string) bool {
	if o.Committed != nil {
		return *o.Committed
	}
	return !strings.EqualFold(strings.TrimSpace(isolation), "read_uncommitted")
}

// Run prints records. It fails if a partition could not be read to its end.
func Run(ctx context.Context, e *cli.Env, cluster client.Options, o Options) error {
	c, err := client.Connect(cluster)
	if err != nil {
		return err
	}
	defer c.Close()
	out, err := newPrinter(e, o, c)
	if err != nil {
		return err
	}
	topics, err := short.FindTopics(ctx, c, o.Topics...)
	if err != nil {
		return err
	}
	stream := reader.NewStream(c, topics, reader.Range{
		From: o.From, Until: o.Until, Follow: o.Follow, Grow: len(o.Partitions) == 0 && o.Group == "",
		Committed: o.readsCommitted(c.Props["isolation.level"]),
		Timeout:   c.Props.Duration("default.api.timeout.ms", retryTimeout), Notify: e.Hint,
	})
	if o.Follow && e.Live {
		e.Hint("new records are printed as they arrive; Ctrl-C stops")
	}
	if o.Group != "" {
		err = readAsMember(ctx, cluster, c, stream, out)
	} else {
		err = read(ctx, topics, stream, out)
	}
	if errors.Is(err, syscall.EPIPE) { // the next command of the pipeline has seen enough
		return nil
	}
	out.summarize(err == nil && stream.Err() == nil)
	return short.Failures(err, stream.Err())
}

func read(ctx context.Context, topics []admin.Topic, stream *reader.Stream, out *printer) error {
	for _, t := range topics {
		partitions, err := t.SelectPartitions(out.Partitions)
		if err != nil {
			return err
		}
		for _, p := range partitions {
			stream.Add(p.Name(), reader.NoOffset)
		}
	}
	if out.Last != nil {
		lines, err := readLast(ctx, stream, out)
		if err != nil {
			return err
		}
		for _, l := range lines {
			if !out.full() {
				out.print(l)
			}
		}
		if err := out.flush(); err != nil || out.full() {
			return err
		}
	}
	for {
		if more, err := step(ctx, stream, out); !more || err != nil {
			return err
		}
	}
}

func readLast(ctx context.Context, stream *reader.Stream, out *printer) ([]line, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	lines, err := reader.Last(ctx, stream, *out.Last, func(r *reader.Record) (line, bool) {
		l, ok := out.format(ctx, nil, r)
		if out.failure != nil {
			cancel()
		}
		return l, ok
	})
	return lines, cmp.Or(out.failure, err)
}

// step reads and prints some records. Those before the stream's positions have then been written, unless writing has failed.
func step(ctx context.Context, stream *reader.Stream, out *printer) (more bool, err error) {
	more, err = stream.Step(ctx, func(r *reader.Record) bool { return out.visit(ctx, r) })
	if err := out.flush(); err != nil {
		return false, err
	}
	return more && !out.full(), cmp.Or(out.failure, err)
}
