package decode

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/protocol/records"
)

func decodeValue(d *Decoder, value string, headers ...kgo.RecordHeader) Value {
	return d.Decode(context.Background(), &kgo.Record{Value: []byte(value), Headers: headers}).Value
}

func show(v Value) string {
	if v.Err != nil {
		return "error: " + v.Err.Error()
	}
	return string(v.Format) + " " + string(v.AppendText(nil))
}

// expect compares whole values, and errors by a part of their text.
func expect(t *testing.T, v Value, want string) {
	t.Helper()
	got := show(v)
	if cause, ok := strings.CutPrefix(want, "error: "); got != want && (!ok || v.Err == nil || !strings.Contains(got, cause)) {
		t.Errorf("%.60q:\n got %.600s\nwant %s", v.Raw, got, want)
	}
}

func TestFormatsAreRecognized(t *testing.T) {
	for data, want := range map[string]string{
		"":                                 "text ",
		"42":                               "text 42",
		"Jos\xe9 M\xfcller":                "text Jos\xe9 M\xfcller",
		"{not json":                        "text {not json",
		"\xde\xad\xbe\xef":                 "hex deadbeef",
		"\x00\x00\x30\x39":                 "int32 12345",
		"\x00\x00\x00\x00\x00\x00\x30\x39": "int64 12345",
		"\xff\xff\xff\xff\xff\xff\xff\xfe": "int64 -2",
		"\x00\x00\x01\x9c\x14\x5b\x13\x00": "int64 1769868038912",
		"\x00\x00\x00\x00\x07{\"a\": 1}":   `json-schema {"a":1}`,
		"\x00\x00\x00\x00\x07\x02a":        "error: schema 7: no schema registry is configured",
		"\ufeff[ \"a b\" ]":                `json ["a b"]`,
		"{\"a\":\"Jos\xe9\"}":              `json {"a":"Jos\\xe9"}`,
		`{"n": "\u5f20\u4f1f \ud83d\ude00 \ud83d \/ \u0022\u001b\n", "n": 12345678901234567890.10}`: `json {"n":"张伟 😀 \ud83d / \"\u001b\n","n":12345678901234567890.10}`,
	} {
		expect(t, decodeValue(new(Decoder), data), want)
	}
}

func TestChosenFormat(t *testing.T) {
	for _, tc := range [][3]string{
		{"float64", "\x40\x09\x1e\xb8\x51\xeb\x85\x1f", "float64 3.14"}, {"float32", "\x7f\xc0\x00\x00", `float32 "NaN"`},
		{"int16", "\xff\xfe", "int16 -2"}, {"int64", "abc", "error: 3 bytes"}, {"hex", "ab", "hex 6162"},
		{"text", "{ }", "text { }"}, {"json", " 1 ", "json 1"}, {"json", "{", "error: it is not JSON"},
	} {
		expect(t, decodeValue(new(Decoder).WithFormats(Auto, Format(tc[0])), tc[1]), tc[2])
	}
}

func TestInternalTopics(t *testing.T) {
	key, value := records.NewOffsetCommitKey(), records.NewOffsetCommitValue()
	key.Group, key.Topic, key.Partition, value.Offset, value.CommitTimestamp = "billing", "orders", 3, 42, 7
	raw := &kgo.Record{Topic: "__consumer_offsets", Key: key.AppendTo([]byte{0, 1}, 0), Value: value.AppendTo([]byte{0, 3}, 3)}
	r := new(Decoder).Decode(t.Context(), raw)
	expect(t, r.Key, `internal {"group":"billing","topic":"orders","partition":3}`)
	expect(t, r.Value, `internal {"offset":42,"leaderEpoch":-1,"metadata":"","commitTimestamp":7}`)
	raw.Value = []byte{0, 99}
	expect(t, new(Decoder).Decode(t.Context(), raw).Value, "error: OffsetCommitValue: version 99 is unknown")
	raw.Topic, raw.Key, raw.Value = "__transaction_state", []byte("\x00\x00\x00\x01x"), nil
	r = new(Decoder).Decode(t.Context(), raw)
	expect(t, r.Key, `internal {"transactionalId":"x"}`)
	expect(t, r.Value, "null ")
}

func TestRecordAsJSONKeepsItsBytes(t *testing.T) {
	r := new(Decoder).Decode(t.Context(), &kgo.Record{
		Topic: "t", Partition: 1, Offset: 2, Timestamp: time.UnixMilli(3), Key: []byte(`{"a": 1}`), Value: []byte("\x00\x00\x00\x00\x07\x00"),
		Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("b")}, {Key: "a"}, {Key: "c", Value: []byte("Zo\xeb")}},
	})
	const want = `{"topic":"t","partition":1,"offset":2,"timestamp":3,"key":{"a":1},"keyBase64":"eyJhIjogMX0=",` +
		`"value":"000000000700","valueFormat":"hex","valueBase64":"AAAAAAcA","valueError":"schema 7: no schema registry is configured",` +
		`"headers":[{"key":"a","value":"b"},{"key":"a","value":null},{"key":"c","value":"Zo\\xeb","valueBase64":"Wm/r"}]}`
	if got := string(r.AppendJSON(nil)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func parseJSON(t *testing.T, data []byte) (v any) {
	d := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(data, []byte("\ufeff"))))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%q: %v", data, err)
	}
	return v
}

func FuzzDecode(f *testing.F) {
	f.Add("t", []byte("k"), []byte(`{"a": ["\ud83d\ude00\ud83d\u0041\b", 1e400, "\\u"]}`))
	f.Add("__consumer_offsets", binary.BigEndian.AppendUint32([]byte{0, 2}, 0)[:4], []byte{0, 3, 0, 0})
	f.Add("__share_group_state", []byte{0, 1}, []byte{0})
	f.Fuzz(func(t *testing.T, topic string, key, value []byte) {
		r := new(Decoder).Decode(t.Context(), &kgo.Record{Topic: topic, Key: key, Value: value})
		if line := r.AppendJSON(nil); !json.Valid(line) || !utf8.Valid(line) || bytes.ContainsAny(line, "\r\n") {
			t.Errorf("the line is %q", line)
		}
		if v := r.Value; v.Format == JSON && utf8.Valid(value) && !reflect.DeepEqual(parseJSON(t, value), parseJSON(t, v.Text)) {
			t.Errorf("%q became %q", value, v.Text)
		}
	})
}
