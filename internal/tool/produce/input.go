package produce

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/admin"
	"weir/internal/admin/schemas"
	"weir/internal/base/textfile"
	"weir/internal/cli"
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
func (o Options) readRecords(ctx context.Context, e *cli.Env, topic admin.Topic) <-chan input {
	inputs := make(chan input, 64)
	if o.Value != nil || o.Tombstone && o.Key != nil {
		r := &kgo.Record{Value: o.Value}
		inputs <- input{1, r, o.complete(r, topic)}
		inputs <- input{err: io.EOF}
		return inputs
	}
	if o.Typed {
		e.Hint("type one record on each line; Ctrl-D ends")
	}
	go func() {
		lines := bufio.NewScanner(e.Stdin)
		lines.Buffer(make([]byte, 64<<10), MaxInput)
		lines.Split(splitLines())
		for in, hinted := (input{}), false; in.err == nil; {
			in.line++
			if in.record, in.err = o.readLine(e, lines, in.line, topic); in.record == nil && in.err == nil {
				continue
			}
			if in.err == nil && !hinted && looksLikeSeconds(in.record.Timestamp) {
				e.Hint("line %d has a timestamp in 1970, so retention may delete its record at once; timestamps are in milliseconds", in.line)
				hinted = true
			}
			select {
			case inputs <- in:
			case <-ctx.Done():
				return
			}
		}
	}()
	return inputs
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
func (o Options) readLine(e *cli.Env, lines *bufio.Scanner, number int64, topic admin.Topic) (*kgo.Record, error) {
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
	r, err := o.parse(text)
	if err == nil {
		err = o.complete(r, topic)
	}
	if err != nil {
		return nil, fmt.Errorf("line %d: %s", number, err.Error()) // not wrapped: a parser's EOF is not the input's
	}
	return r, nil
}

func (o Options) parse(text []byte) (*kgo.Record, error) {
	if o.JSON {
		return parseJSON(text, o.encoders)
	}
	r := &kgo.Record{Value: append([]byte{}, text...)}
	if o.KeySeparator != "" {
		var ok bool
		if r.Key, r.Value, ok = bytes.Cut(r.Value, []byte(o.KeySeparator)); !ok {
			return nil, fmt.Errorf("it lacks the key separator %q", o.KeySeparator)
		}
		if len(r.Key) == 0 { // as weir consume prints a record without a key
			r.Key = nil
		}
	}
	if o.Tombstone && len(r.Value) == 0 {
		r.Value = nil
	}
	return r, nil
}

// complete adds what the flags say about every record.
func (o Options) complete(r *kgo.Record, topic admin.Topic) error {
	r.Topic, r.Headers = topic.Name, append(r.Headers, o.Headers...)
	if o.Key != nil {
		r.Key = o.Key
	}
	switch {
	case o.Partition != nil:
		r.Partition = *o.Partition
	case o.KeepPartitions && r.Partition < 0:
		return errors.New("--keep-partitions needs a partition in every line")
	case o.KeepPartitions && int(r.Partition) >= len(topic.Partitions):
		return fmt.Errorf("topic %s has no partition %d", topic.Name, r.Partition)
	}
	return schemas.EncodeRecord(r, o.encoders.key, o.encoders.value)
}

// pair is the key and value of a record or a header, as weir consume prints them.
type pair struct {
	Key         json.RawMessage `json:"key"`
	KeyBase64   []byte          `json:"keyBase64"`
	KeyFormat   string          `json:"keyFormat"`
	KeyError    string          `json:"keyError"`
	Value       json.RawMessage `json:"value"`
	ValueBase64 []byte          `json:"valueBase64"`
	ValueFormat string          `json:"valueFormat"`
	ValueError  string          `json:"valueError"`
}

type jsonRecord struct {
	pair
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Timestamp *int64 `json:"timestamp"`
	Headers   []pair `json:"headers"`
}

// maxTimestamp is in the year 2262, beyond which the client library overflows.
const maxTimestamp = math.MaxInt64 / int64(time.Millisecond)

func parseJSON(text []byte, e encoders) (r *kgo.Record, err error) {
	if !utf8.Valid(text) {
		return nil, errors.New("it is not UTF-8")
	}
	in := jsonRecord{Partition: -1}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&in); err != nil {
		return nil, fmt.Errorf("%s; --json takes lines as weir consume -o json prints them, and JSON values need no flag", explainJSON(text, err))
	}
	if len(bytes.TrimSpace(text[d.InputOffset():])) > 0 {
		return nil, errors.New("text follows the record")
	}
	if in.Value == nil && in.ValueBase64 == nil { // a tombstone deletes, so it is never a default
		return nil, errors.New(`it has no "value"; a tombstone needs "value":null`)
	}
	r = &kgo.Record{Partition: in.Partition}
	switch ms := in.Timestamp; {
	case ms == nil || *ms == -1: // the oldest record format has none
	case *ms < 0 || *ms > maxTimestamp:
		return nil, fmt.Errorf("the timestamp %d is not in milliseconds between 1970 and 2262", *ms)
	default:
		r.Timestamp = time.UnixMilli(*ms)
	}
	if r.Key, r.Value, err = in.bytes(e); err != nil {
		return nil, err
	}
	for _, h := range in.Headers {
		key, value, err := h.bytes(encoders{})
		if err != nil || key == nil {
			return nil, fmt.Errorf("a header: %w", cmp.Or(err, errors.New(`it has no "key"`)))
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	}
	return r, nil
}

// explainJSON describes a decoding error without the names of Go's types.
func explainJSON(text []byte, err error) string {
	wrong, isWrongType := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")):
		return "it begins an array, which jq -c '.[]' turns into one object on each line"
	case errors.Is(err, io.ErrUnexpectedEOF):
		return "the object does not end on this line"
	case isWrongType && wrong.Field == "":
		return "it is not an object"
	case isWrongType:
		return fmt.Sprintf("%q cannot be a JSON %s", strings.TrimPrefix(wrong.Field, "pair."), wrong.Value)
	}
	return strings.TrimPrefix(err.Error(), "json: ")
}

func (p pair) bytes(e encoders) (key, value []byte, err error) {
	readKey, readValue := exactBytes, exactBytes
	if e.key != nil {
		readKey = shownJSON
	}
	if e.value != nil {
		readValue = shownJSON
	}
	if key, err = readKey("key", p.Key, p.KeyBase64, p.KeyFormat); err != nil {
		return nil, nil, err
	}
	value, err = readValue("value", p.Value, p.ValueBase64, p.ValueFormat)
	return key, value, err
}

// exactBytes prefers the Base64 member. Otherwise a string stands for its text, and other JSON for itself.
func exactBytes(name string, shown json.RawMessage, exact []byte, format string) ([]byte, error) {
	switch {
	case exact != nil && shown != nil && format == "" && differs(shown, exact):
		return nil, fmt.Errorf("%q was edited, but %q has the old bytes; remove one of them", name, name+"Base64")
	case exact != nil:
		return exact, nil
	case shown == nil || string(shown) == "null":
		return nil, nil
	case format != "":
		return nil, fmt.Errorf("%q is decoded from %.20q and cannot be encoded again; it needs %q, or --%s-subject", name, format, name+"Base64", name)
	case shown[0] != '"':
		return shown, nil
	}
	var text string
	err := json.Unmarshal(shown, &text)
	return append([]byte{}, text...), err
}

// differs reports whether exact is JSON with another meaning than shown.
func differs(shown, exact []byte) bool {
	var a, b any
	return utf8.Valid(exact) && json.Unmarshal(exact, &a) == nil && json.Unmarshal(shown, &b) == nil && !reflect.DeepEqual(a, b)
}
