package produce

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/decode"
)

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

// parseJSON removes from e the encoders that this line does not need.
func parseJSON(ctx context.Context, text []byte, decoder *decode.Decoder, e *encoders) (r *kgo.Record, err error) {
	if !utf8.Valid(text) {
		return nil, errors.New("it is not UTF-8")
	}
	in := jsonRecord{Partition: -1}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&in); err != nil {
		return nil, fmt.Errorf("%s; --json takes lines as weir consume -o json prints them, "+
			"and JSON values need no flag", explainJSON(text, err))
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
	for _, h := range in.Headers {
		key, value, err := h.bytes(encoders{})
		if err == nil {
			err = h.verify(ctx, decoder, &kgo.Record{Key: key, Value: value}, encoders{})
		}
		if err != nil || key == nil {
			return nil, fmt.Errorf("a header: %w", cmp.Or(err, errors.New(`it has no "key"`)))
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	}
	if *e, err = in.reconcile(ctx, decoder, r.Headers, *e); err != nil {
		return nil, err
	}
	if r.Key, r.Value, err = in.bytes(*e); err != nil {
		return nil, err
	}
	original := *r
	original.Topic = in.Topic
	if err := in.verify(ctx, decoder, &original, *e); err != nil {
		return nil, err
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
	case exact != nil:
		return exact, nil
	case shown == nil || string(shown) == "null":
		return nil, nil
	case format != "":
		return nil, fmt.Errorf("%q is decoded from %.20q and cannot be encoded again; it needs %q, or --%s-subject",
			name, format, name+"Base64", name)
	case shown[0] != '"':
		return shown, nil
	}
	var text string
	err := json.Unmarshal(shown, &text)
	return append([]byte{}, text...), err
}

// verify refuses a pair in which a shown member says something else than the bytes that are written in its place.
func (p pair) verify(ctx context.Context, d *decode.Decoder, r *kgo.Record, e encoders) error {
	if e.key == nil && p.Key != nil && p.KeyBase64 != nil {
		shown := decode.Shown{JSON: p.Key, Format: decode.Format(p.KeyFormat)}
		if err := d.VerifyKey(ctx, r, shown); err != nil {
			return explainEdit("key", shown.Format, err)
		}
	}
	if e.value == nil && p.Value != nil && p.ValueBase64 != nil {
		shown := decode.Shown{JSON: p.Value, Format: decode.Format(p.ValueFormat)}
		if err := d.VerifyValue(ctx, r, shown); err != nil {
			return explainEdit("value", shown.Format, err)
		}
	}
	return nil
}

func explainEdit(name string, format decode.Format, err error) error {
	exact := name + "Base64"
	switch {
	case !errors.Is(err, decode.ErrEdited):
		return fmt.Errorf("%q cannot be checked for edits against %q: %w; name its registry with --schema-registry, "+
			"or write the bytes alone: jq -c 'if .%s then del(.%s) else . end'", name, exact, err, exact, name)
	case format == decode.Avro, format == decode.Protobuf, format == decode.JSONSchema:
		return fmt.Errorf("%q was edited, but %q has the old bytes; --%s-subject encodes the edit", name, exact, name)
	case format == "":
		return fmt.Errorf("%q was edited, but %q has the old bytes; remove one of them", name, exact)
	}
	return fmt.Errorf("%q was edited, but %q has the old bytes; put the new ones there, and remove %[1]q",
		name, exact)
}
