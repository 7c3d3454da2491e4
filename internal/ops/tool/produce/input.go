package produce

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
)

// MaxInput bounds a line or a file.
const MaxInput = 256 << 20

// input is a record, or the error that ends the input: io.EOF if there is none.
type input struct {
	line   int64
	record *kgo.Record
	err    error
}

// readRecords reads in a goroutine of its own, because a read of standard input cannot be interrupted.
func (o *Options) readRecords(ctx context.Context, e *cli.Env, topic admin.Topic) <-chan []input {
	groups := make(chan []input, 2)
	if o.Value != nil || o.Tombstone && o.Key != nil {
		r := &kgo.Record{Value: o.Value}
		groups <- []input{{1, r, o.complete(r, topic, o.encoders)}, {err: io.EOF}}
		return groups
	}
	if o.Typed {
		e.Hint("type one record on each line; Ctrl-D ends")
	}
	go func() {
		feed := &feed{source: e.Stdin, groups: groups, canceled: ctx.Done()}
		defer feed.handOver()
		lines := bufio.NewScanner(feed)
		lines.Buffer(make([]byte, 64<<10), MaxInput)
		lines.Split(splitLines())
		for in, hinted := (input{}), false; in.err == nil && ctx.Err() == nil; {
			in.line++
			if in.record, in.err = o.readLine(ctx, e, lines, in.line, topic); in.record == nil && in.err == nil {
				continue
			}
			if in.err == nil && !hinted && looksLikeSeconds(in.record.Timestamp) {
				e.Hint("line %d has a timestamp in 1970, so retention may delete its record at once; timestamps are in milliseconds", in.line)
				hinted = true
			}
			feed.add(in)
		}
	}()
	return groups
}

// maxGroup bounds the records that a feed gathers.
const maxGroup = 256

// feed hands records to the sender in groups, because waking it for each would cost more than parsing a line. It is
// also the source of the lines, so that it can hand over what it has before it waits for more.
type feed struct {
	source   io.Reader
	groups   chan<- []input
	canceled <-chan struct{}
	gathered []input
}

func (f *feed) Read(p []byte) (int, error) {
	f.handOver()
	return f.source.Read(p)
}

func (f *feed) add(in input) {
	f.gathered = append(f.gathered, in)
	if len(f.gathered) == maxGroup {
		f.handOver()
	}
}

func (f *feed) handOver() {
	if len(f.gathered) == 0 {
		return
	}
	select {
	case f.groups <- f.gathered:
	case <-f.canceled:
	}
	f.gathered = make([]input, 0, len(f.gathered))
}

// splitLines ends lines at line feeds, or at carriage returns in a text without line feeds. Otherwise those are part of a record.
func splitLines() bufio.SplitFunc {
	var split bufio.SplitFunc
	return func(data []byte, atEOF bool) (int, []byte, error) {
		switch {
		case split != nil:
		case bytes.IndexByte(data, '\n') >= 0, atEOF && isBinary(data):
			split = bufio.ScanLines
		case atEOF:
			split = textfile.SplitLines()
		default:
			return 0, nil, nil
		}
		return split(data, atEOF)
	}
}

func isBinary(data []byte) bool {
	return !utf8.Valid(data) || bytes.ContainsFunc(data, func(r rune) bool { return r < ' ' && r != '\t' && r != '\r' })
}

// looksLikeSeconds reports whether t would be after 2001 if its milliseconds were seconds, and is in 1970 as it stands.
func looksLikeSeconds(t time.Time) bool { return t.UnixMilli() >= 1e9 && t.UnixMilli() < 1e10 }

// readLine returns no record for a blank line between lines that have JSON or keys.
func (o *Options) readLine(
	ctx context.Context, e *cli.Env, lines *bufio.Scanner, number int64, topic admin.Topic,
) (*kgo.Record, error) {
	if !lines.Scan() {
		if errors.Is(lines.Err(), bufio.ErrTooLong) {
			return nil, fmt.Errorf("line %d is longer than %d MiB", number, MaxInput>>20)
		}
		return nil, cmp.Or(lines.Err(), io.EOF)
	}
	text, isJSON := lines.Bytes(), o.JSON || o.encoders.value != nil
	switch {
	case number > 1:
	case textfile.IsUTF16(text) && (isJSON || o.KeySeparator != ""):
		return nil, errors.New("the input looks like UTF-16; convert it first: iconv -f UTF-16 -t UTF-8")
	case !isJSON:
		e.HintEncoding("standard input", text)
	default:
		text = bytes.TrimPrefix(text, []byte(textfile.BOM))
	}
	if len(bytes.TrimSpace(text)) == 0 && (isJSON || !bytes.Contains(text, []byte(o.KeySeparator))) {
		return nil, nil
	}
	r, needed, err := o.parse(ctx, text)
	if err == nil {
		err = o.complete(r, topic, needed)
	}
	if err != nil {
		return nil, fmt.Errorf("line %d: %s", number, err.Error()) // not wrapped: a parser's EOF is not the input's
	}
	return r, nil
}

// parse also returns the encoders that the record still needs.
func (o *Options) parse(ctx context.Context, text []byte) (*kgo.Record, encoders, error) {
	if o.JSON {
		needed := o.encoders
		r, err := parseJSON(ctx, text, o.decoder, &needed)
		return r, needed, err
	}
	value := make([]byte, len(text))
	copy(value, text)
	r := &kgo.Record{Value: value}
	if o.KeySeparator != "" {
		var ok bool
		if r.Key, r.Value, ok = bytes.Cut(r.Value, []byte(o.KeySeparator)); !ok {
			return nil, encoders{}, fmt.Errorf("it lacks the key separator %q", o.KeySeparator)
		}
		if len(r.Key) == 0 { // as weir consume prints a record without a key
			r.Key = nil
		}
	}
	if o.Tombstone && len(r.Value) == 0 {
		r.Value = nil
	}
	return r, o.encoders, nil
}

// complete adds what the flags say about every record.
func (o *Options) complete(r *kgo.Record, topic admin.Topic, e encoders) error {
	r.Topic, r.Headers = topic.Name, append(r.Headers, o.Headers...)
	if o.Key != nil {
		r.Key, e.key = o.Key, o.encoders.key
	}
	switch {
	case o.Partition != nil:
		r.Partition = *o.Partition
	case o.KeepPartitions && r.Partition < 0:
		return errors.New("--keep-partitions needs a partition in every line")
	case o.KeepPartitions && int(r.Partition) >= len(topic.Partitions):
		return fmt.Errorf("topic %s has no partition %d", topic.Name, r.Partition)
	case !o.KeepPartitions:
		r.Partition = keyed.Anywhere
	}
	return schemas.EncodeRecord(r, e.key, e.value)
}
