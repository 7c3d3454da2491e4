package consoleproducer

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// reader makes a record of each line of standard input.
type reader struct {
	env   *cli.Env
	in    *bufio.Scanner
	ask   func() // before each line; nil unless somebody types them
	topic string
	line  int

	partition int32 // of --partition

	key, headers, lenient  bool   // parse.key, parse.headers, ignore.error
	keyEnd, headersEnd     []byte // key.separator, headers.delimiter
	headerEnd, headerColon []byte // headers.separator, headers.key.separator
	null                   []byte // null.marker; nil for none
}

const readAhead = 1 << 16

func newReader(e *cli.Env, topic string, props client.Properties) (*reader, error) {
	props.HintUnused(e, []string{"parse.key", "parse.headers", "ignore.error"},
		"key.separator", "headers.delimiter", "headers.separator", "headers.key.separator", "null.marker")
	in := bufio.NewScanner(e.Stdin)
	in.Buffer(make([]byte, readAhead), math.MaxInt)
	in.Split(textfile.SplitLines())
	yes := func(key string) bool { return strings.EqualFold(strings.TrimSpace(props[key]), "true") }
	r := &reader{
		env: e, in: in, topic: topic,
		key: yes("parse.key"), headers: yes("parse.headers"), lenient: yes("ignore.error"),
		keyEnd: []byte(props.Or("key.separator", "\t")), headersEnd: []byte(props.Or("headers.delimiter", "\t")),
		headerEnd: []byte(props.Or("headers.separator", ",")), headerColon: []byte(props.Or("headers.key.separator", ":")),
	}
	if marker, ok := props["null.marker"]; ok {
		r.null = []byte(marker)
	}
	return r, r.check()
}

// splitAtEnd makes one token of all the input.
func splitAtEnd(data []byte, atEOF bool) (int, []byte, error) {
	if !atEOF || len(data) == 0 {
		return 0, nil, nil
	}
	return len(data), data, nil
}

// check refuses marks that could not be told apart.
func (r *reader) check() error {
	type mark struct {
		name string
		text []byte
	}
	delimiter, separator, colon := mark{"headers.delimiter", r.headersEnd}, mark{"headers.separator", r.headerEnd}, mark{"headers.key.separator", r.headerColon}
	null := mark{"null.marker", r.null}
	pairs := [][2]mark{{delimiter, separator}, {delimiter, colon}, {separator, colon}}
	if r.null != nil {
		pairs = append(pairs, [][2]mark{{null, {"key.separator", r.keyEnd}}, {null, separator}, {null, delimiter}, {null, colon}}...)
	}
	for _, p := range pairs {
		if bytes.Equal(p[0].text, p[1].text) {
			return cli.Failf("%s and %s may not be equal", p[0].name, p[1].name)
		}
	}
	return nil
}

// next is the record of the next line, io.EOF behind the last.
func (r *reader) next() (*kgo.Record, error) {
	if r.ask != nil {
		r.ask()
	}
	if !r.in.Scan() {
		return nil, cmp.Or(r.in.Err(), io.EOF)
	}
	line := bytes.Clone(r.in.Bytes())
	if r.line++; r.line == 1 {
		r.env.HintEncoding("the input", line)
	}
	var err error
	rec := &kgo.Record{Topic: r.topic, Partition: r.partition}
	rest := line
	if r.headers {
		var text []byte
		if text, rest, err = r.split(rest, r.headersEnd, "headers delimiter", line); err != nil {
			return nil, err
		}
		if rec.Headers, err = r.pairs(text); err != nil {
			return nil, err
		}
	}
	if r.key {
		if rec.Key, rest, err = r.split(rest, r.keyEnd, "key separator", line); err != nil {
			return nil, err
		}
		rec.Key = r.value(rec.Key)
	}
	rec.Value = r.value(rest)
	return rec, nil
}

// split cuts off the part before a separator. Without it there is none, which is an error unless those are ignored.
func (r *reader) split(text, separator []byte, what string, line []byte) (part, rest []byte, err error) {
	i := bytes.Index(text, separator)
	switch {
	case i >= 0:
		return text[:i:i], text[i+len(separator):], nil
	case r.lenient:
		return nil, text, nil
	}
	return nil, nil, cli.Failf("No %s found on line number %d: '%s'", what, r.line, line)
}

// pairs reads "h1:v1,h2:v2".
func (r *reader) pairs(text []byte) ([]kgo.RecordHeader, error) {
	if text == nil || r.null != nil && bytes.Equal(text, r.null) {
		return nil, nil
	}
	var out []kgo.RecordHeader
	for _, pair := range bytes.Split(text, r.headerEnd) {
		key, value, ok := bytes.Cut(pair, r.headerColon)
		switch {
		case !ok && !r.lenient:
			return nil, cli.Failf("No header key separator found in pair '%s' on line number %d", pair, r.line)
		case !ok:
			value = nil
		case r.null != nil && bytes.Equal(key, r.null):
			return nil, fmt.Errorf("Header keys should not be equal to the null marker '%s' as they can't be null", r.null) //nolint:staticcheck // Apache Kafka's words
		default:
			value = r.value(value)
		}
		out = append(out, kgo.RecordHeader{Key: string(key), Value: value})
	}
	return out, nil
}

// value is what a part of a line stands for: itself, or null.
func (r *reader) value(part []byte) []byte {
	if r.null != nil && bytes.Equal(part, r.null) {
		return nil
	}
	return part
}
