package produce

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func parseLine(t *testing.T, line []byte) (*kgo.Record, error) {
	return parseJSON(t.Context(), line, new(decode.Decoder), &encoders{})
}

// What weir consume -o json prints must give back the same bytes.
func FuzzJSONRoundTrip(f *testing.F) {
	for _, seed := range []string{
		"", "text", "null", `"quoted"`, `{"a": 1}`, `{"a":"\u00e9"}`, `[1,2]`, "12", "Jos\xe9 Garcia", "\x00\x00\x00\x00\x07\x02", "\x00\x00\x30\x39",
		"\xff\xfe\x01", "line\nbreak", "\ufeff{}", "\u202e", `{"a":"\ud800"}`, `{"a":1e999}`, "\x00\x00\x00\x00\x01{\"a\":1}",
	} {
		f.Add([]byte(seed), false)
	}
	f.Add([]byte("k"), true)
	f.Fuzz(func(t *testing.T, data []byte, tombstone bool) {
		data = append([]byte{}, data...)
		want := &kgo.Record{Partition: 3, Timestamp: time.UnixMilli(1769868000123), Key: data, Value: data}
		if tombstone {
			want.Value = nil
		}
		want.Headers = []kgo.RecordHeader{{Key: string(data), Value: want.Value}, {Key: "h"}, {Key: "h", Value: []byte{}}}
		line := new(decode.Decoder).Decode(t.Context(), want).AppendJSON(nil)
		if got, err := parseLine(t, line); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s gives %+v, %v", line, got, err)
		}
		if r, err := parseLine(t, data); (r == nil) == (err == nil) {
			t.Errorf("%q as a line gives %+v, %v", data, r, err)
		}
	})
}

func TestBadJSONLines(t *testing.T) {
	for line, want := range map[string]string{
		`[`:                                      "an array",
		`{`:                                      "does not end",
		`{"value":"a","partition":"1"}`:          `"partition" cannot be a JSON string`,
		`{"key":"k"}`:                            `no "value"`,
		`{"status":"FAILED"}`:                    "JSON values need no flag",
		`{"value":"a"} {"value":"b"}`:            "text follows",
		`{"value":"a","timestamp":-5}`:           "timestamp",
		`{"value":{"a":1},"valueFormat":"avro"}`: "cannot be encoded again",
		`{"value":{"a":2},"valueBase64":"eyJhIjogMX0="}`: "was edited",
		`{"value":"a","headers":[{"value":"b"}]}`:        `no "key"`,
	} {
		if _, err := parseLine(t, []byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}

// Each case is the bytes of a key, value or header, their format, what jq may make of them, and an edit.
func TestEditedMembersAreRefused(t *testing.T) {
	const long = "\x11\x22\x10\xf4\x7d\xe9\x81\x15"
	for _, c := range [][4]string{
		{`{"a": 1.10, "b": [1e2]}`, "", `{"b":[100],"a":1.1}`, `{"a":1.11,"b":[100]}`},
		{`{"id": 1234567890123456789}`, "", `{"id":1234567890123456800}`, `{"id":1234567890123456788}`},
		{`[ 1e999, -0.0]`, "", `[1.7976931348623157e+308,0]`, `[1e998,0]`},
		{`{"a": 1}`, "", `{"a":1}`, `null`},
		{`"quoted"`, "", `"\u0071uoted"`, `"other"`},
		{"Jos\xe9 Garcia", "", `"Jos\\xe9 Garcia"`, `"José Garcia"`},
		{"\xff\x01", "hex", `"ff01"`, `"ff02"`},
		{"\x00\x00\x30\x39", "int32", `12345.0`, `12346`},
		{long, "int64", `1234567890123456800`, `1234567890123456780`},
		{"\x3f\x8c\xcc\xcd", "float32", `1.10`, `1.2`},
		{"\x00\x00\x00\x00\x01{\"a\":1}", "json-schema", `{ "a": 1 }`, `{"a":"1"}`},
		{"\x00\x00\x00\x00\x015.0", "json-schema", `5`, `6`},
	} {
		for _, form := range []string{
			`{"value":%s,"valueFormat":%q,"valueBase64":%q}`,
			`{"value":"v","key":%s,"keyFormat":%q,"keyBase64":%q}`,
			`{"value":"v","headers":[{"key":"h","value":%s,"valueFormat":%q,"valueBase64":%q}]}`,
		} {
			exact := base64.StdEncoding.EncodeToString([]byte(c[0]))
			if _, err := parseLine(t, fmt.Appendf(nil, form, c[2], c[1], exact)); err != nil {
				t.Errorf("%s for %q: %v", c[2], c[0], err)
			}
			_, err := parseLine(t, fmt.Appendf(nil, form, c[3], c[1], exact))
			if err == nil || !strings.Contains(err.Error(), "was edited") {
				t.Errorf("%s for %q: %v", c[3], c[0], err)
			}
		}
	}
	const avro = `"valueFormat":"avro","valueBase64":"AAAAAAEC"}`
	if _, err := parseLine(t, []byte(`{"value":1,`+avro)); err == nil || !strings.Contains(err.Error(), "del(.value)") {
		t.Errorf("without a registry: %v", err)
	}
	if _, err := parseLine(t, []byte(`{`+avro)); err != nil {
		t.Errorf("the bytes alone: %v", err)
	}
}

func TestRun(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("orders", 2, "max.message.bytes=3000000"), weirtest.Topic("compacted", 1, "cleanup.policy=compact"))
	// Settings that would weaken the acknowledgements are overridden.
	options := client.Options{Bootstrap: cluster.Bootstrap(), Name: "test", Properties: []string{"acks=0", "default.api.timeout.ms=60000"}}
	expect := func(o Options, stdin string, wantCode int, want string) {
		t.Helper()
		var out bytes.Buffer
		run := func(ctx context.Context, e *cli.Env) error { return Run(ctx, e, options, o) }
		stderr, code := shorttest.Run(t.Context(), strings.NewReader(stdin), &out, run)
		if got := out.String() + stderr; code != wantCode || !strings.Contains(got, want) {
			t.Errorf("exit code %d and %q, want %d and %q", code, got, wantCode, want)
		}
	}
	one := new(int32(1))
	expect(Options{Topic: "orders", Partition: one, Key: []byte("k"), Value: []byte{}}, "unread", 0, "orders-1 at offset 0")
	expect(Options{Topic: "orders", Partition: one, Key: []byte("k"), Tombstone: true}, "unread", 0, "orders-1 at offset 1")
	expect(Options{Topic: "orders", Partition: one, KeySeparator: ":", Tombstone: true}, "a:1:2\r\nb:\n:3\nbad\nc:4", 1, "after writing 3 records: line 4")
	expect(Options{Topic: "orders", JSON: true, KeepPartitions: true, Acknowledge: true}, "\ufeff\n{\"partition\":1,\"value\":[5]}\n{", 1,
		`{"line":2,"topic":"orders","partition":1,"offset":5}`)
	expect(Options{Topic: "orders", Partition: new(int32(0))}, "small\n"+strings.Repeat("x", 2<<20), 0, "Wrote 2 records")
	// The delivery timeout counts from now, and not from a record's timestamp.
	expect(Options{Topic: "orders", Partition: new(int32(0)), JSON: true}, `{"value":"old","timestamp":1000}`, 0, "orders-0 at offset 2")
	expect(Options{Topic: "orders", Value: make([]byte, 4<<20)}, "", 1, "max.message.bytes")
	keyed := Options{Topic: "compacted", KeySeparator: ":"}
	expect(keyed, "a:1\rb:2\r", 0, "Wrote 2 records")
	expect(keyed, "a:\x08\r\x10\x01", 0, "Wrote 1 record")
	expect(keyed, "a:1\rb:2\n\n", 0, "Wrote 1 record")
	expect(keyed, "\xff\xfea\x00:\x001\x00", 1, "after writing 0 records: the input looks like UTF-16")
	expect(Options{Topic: "compacted", JSON: true}, `{"key":"k","value":"v","timestamp":1769868000}`, 0, "in milliseconds")
	expect(Options{Topic: "compacted"}, "no key\n", 1, "0 of 1 record acknowledged")
	expect(Options{Topic: "orders", Partition: new(int32(2))}, "x", 1, "no partition 2")
	expect(Options{Topic: "order"}, "x", 1, "did you mean orders?")
	for _, key := range []string{"max.request.size", "buffer.memory"} { // also below batch.size
		options.Properties = append(options.Properties, key+"=200")
		expect(Options{Topic: "orders", Partition: new(int32(0))}, "small\n"+strings.Repeat("x", 300), 1, "1 of 2 records acknowledged; the first that failed")
		options.Properties = options.Properties[:len(options.Properties)-1]
	}

	c, err := client.Connect(options)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if topics, err := c.AllTopics(t.Context(), false); err != nil || len(topics) != 2 {
		t.Errorf("there are %d topics (%v)", len(topics), err)
	}
	topic, err := admin.DescribeTopic(t.Context(), c, "orders")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	show := func(b []byte) string { return map[bool]string{true: "null", false: string(b)}[b == nil] }
	err = (&reader.Reader{Client: c, Topic: topic}).ReadAll(t.Context(), []*reader.Span{{Partition: 1, End: 6}}, func(_ *reader.Span, r *reader.Record) bool {
		got = append(got, show(r.Key)+"="+show(r.Value))
		return true
	})
	if want := "k= k=null a=1:2 b=null null=3 null=[5]"; err != nil || strings.Join(got, " ") != want {
		t.Errorf("the partition holds %q (%v), want %q", got, err, want)
	}
}

func TestDeletedTopicIsExplained(t *testing.T) {
	for failure, want := range map[error]bool{
		kerr.UnknownTopicOrPartition: true, kerr.UnknownTopicID: true, kerr.NotLeaderForPartition: false,
	} {
		stderr, code := shorttest.Run(t.Context(), nil, new(bytes.Buffer), func(_ context.Context, e *cli.Env) error {
			counts := &tally{env: e, sent: 1, failure: failure}
			return counts.result("orders", nil)
		})
		if code != 1 || strings.Contains(stderr, "orders was probably deleted") != want {
			t.Errorf("%v: exit code %d, %s", failure, code, stderr)
		}
	}
}
