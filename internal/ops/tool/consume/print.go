package consume

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/filter"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
)

// maxReported bounds the undecodable records that are named one by one.
const maxReported = 3

type printer struct {
	Options
	env     *cli.Env
	decoder *decode.Decoder
	filter  *filter.Filter
	out     *bufio.Writer
	scratch []byte
	raw     kgo.Record // reused, like scratch and decoded
	decoded decode.Record
	failure error // why the filter cannot go on

	printed, aborted, pending int64
	undecodable               map[place]bool // up to maxReported+1
	warned                    bool
}

type place struct {
	client.Partition
	offset int64
}

// line is a record as it is printed.
type line struct {
	text []byte
	kind reader.Kind
	at   place
	err  error // why it could not be decoded
}

func newPrinter(e *cli.Env, o Options, c *client.Client) (*printer, error) {
	decoder, err := decode.FromFlags(o.Decoding, c.Props)
	if err != nil {
		return nil, cli.Misuse(err.Error())
	}
	f, err := filter.Parse(o.Filter)
	if err != nil {
		return nil, cli.Misusef("--filter: %v", err)
	}
	decoder = decoder.WithCluster(c)
	if f == nil && !o.JSON && !o.Terminal && !o.Verbose {
		decoder = decoder.KeepingLines()
	}
	out := bufio.NewWriterSize(e.Stdout, 64<<10)
	return &printer{Options: o, env: e, decoder: decoder, filter: f, out: out, undecodable: map[place]bool{}}, nil
}

func (p *printer) full() bool { return p.Count > 0 && p.printed >= p.Count }

func (p *printer) visit(ctx context.Context, r *reader.Record) bool {
	if p.full() || p.failure != nil {
		return false
	}
	if p.printsValueAsItIs(r) {
		_, _ = p.out.Write(r.Value) // flush returns the error
		_ = p.out.WriteByte('\n')
		p.count(r.Kind)
		return true
	}
	l, ok := p.format(ctx, p.scratch[:0], r)
	if ctx.Err() != nil || p.failure != nil { // an interrupted or failed lookup of a schema must not count as having read the record
		return false
	}
	if ok {
		p.scratch = l.text
		p.print(l)
	}
	return true
}

// printsValueAsItIs lets the usual record in a pipe pass without being decoded.
func (p *printer) printsValueAsItIs(r *reader.Record) bool {
	if p.filter != nil || p.JSON || p.Terminal || p.Verbose || p.KeySeparator != "" {
		return false
	}
	return p.Raw || r.Headers.Len() == 0 && p.decoder.KeepsLine(r.Topic, r.Key, r.Value)
}

func (p *printer) print(l line) {
	_, _ = p.out.Write(l.text) // flush returns the error
	p.reportUndecodable(l)
	p.count(l.kind)
}

func (p *printer) count(kind reader.Kind) {
	switch p.printed++; kind {
	case reader.Aborted:
		p.aborted++
	case reader.Pending:
		p.pending++
	}
}

func (p *printer) flush() error { return p.out.Flush() }

// format appends a record's line to dst, or returns false if the filter drops it.
func (p *printer) format(ctx context.Context, dst []byte, r *reader.Record) (line, bool) {
	raw, rec := &p.raw, &p.decoded
	r.Borrow(raw)
	l := line{kind: r.Kind, at: place{client.Partition{Topic: r.Topic, Partition: r.Partition}, r.Offset}}
	if !p.Raw || p.filter != nil {
		p.decoder.DecodeInto(ctx, raw, rec)
		p.warnOnce(l.at, cmp.Or(rec.Key.Warning, rec.Value.Warning))
		switch l.err = p.filter.Undecided(rec); {
		case ctx.Err() != nil:
			return l, false
		case errors.Is(l.err, schemas.ErrUnavailable), errors.Is(l.err, schemas.ErrForbidden): // a match would be dropped, and a group would commit it as read
			p.failure = cli.Failf("the filter cannot test %s at offset %d: %v", l.at.Partition, l.at.offset, l.err)
			return l, false
		case !p.filter.Match(rec):
			p.reportUndecodable(l)
			return l, false
		}
		l.err = rec.Err()
	}
	if p.Raw {
		*rec = decode.Record{Raw: raw, Key: decode.Plain(raw.Key), Value: decode.Plain(raw.Value)}
	}
	if p.JSON {
		dst = rec.AppendJSON(dst)
	} else {
		dst = p.appendText(dst, rec)
	}
	if p.JSON && p.Terminal {
		dst = escape.JSON(dst)
	}
	l.text = append(dst, '\n')
	return l, true
}

func (p *printer) appendText(dst []byte, r *decode.Record) []byte {
	if p.Verbose {
		dst = fmt.Appendf(dst, "%s-%d@%d\t%s\t", r.Raw.Topic, r.Raw.Partition, r.Raw.Offset, r.Raw.Timestamp.UTC().Format("2006-01-02T15:04:05.000Z"))
		for i, h := range r.Raw.Headers {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = p.appendValue(append(append(dst, escape.Text(h.Key)...), '='), decode.Plain(h.Value))
		}
		dst = append(dst, '\t')
	}
	if p.Verbose || p.KeySeparator != "" {
		dst = append(p.appendValue(dst, r.Key), cmp.Or(p.KeySeparator, "\t")...)
	}
	return p.appendValue(dst, r.Value)
}

// appendValue leaves text and JSON byte for byte in a pipe. For people, it escapes what would control a terminal or break a line.
func (p *printer) appendValue(dst []byte, v decode.Value) []byte {
	switch forPeople := p.Terminal || p.Verbose; {
	case forPeople && v.Format == decode.Null:
		return append(dst, "(null)"...)
	case forPeople:
		return append(dst, escape.Text(string(v.AppendText(nil)))...)
	case p.Raw, v.Format == decode.JSON && !bytes.ContainsAny(v.Raw, "\r\n"):
		return append(dst, v.Raw...)
	}
	return v.AppendText(dst)
}

func (p *printer) reportUndecodable(l line) {
	if l.err == nil || len(p.undecodable) > maxReported || p.undecodable[l.at] {
		return
	}
	if p.undecodable[l.at] = true; len(p.undecodable) > maxReported {
		p.env.Hint("more records cannot be decoded; -o json shows the cause for each")
		return
	}
	p.env.Hint("%s at offset %d cannot be decoded: %v", l.at.Partition, l.at.offset, l.err)
}

// warnOnce also applies to records that are not printed, because the filter may have misread them.
func (p *printer) warnOnce(at place, warning error) {
	if warning != nil && !p.warned {
		p.warned = true
		p.env.Hint("records such as %s at offset %d may be misread: %v", at.Partition, at.offset, warning)
	}
}

// summarize says what the output alone does not show.
func (p *printer) summarize(complete bool) {
	if p.aborted > 0 {
		p.env.Hint("the output has %s of aborted transactions", cli.Count(p.aborted, "record"))
	}
	if p.pending > 0 {
		p.env.Hint("the output has %s whose transaction may still abort", cli.Count(p.pending, "record"))
	}
	if complete && p.printed == 0 && p.env.Live {
		p.env.Hint("no records were found; --follow waits for new ones")
	}
}
