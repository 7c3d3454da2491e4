package records

import (
	"encoding/csv"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/web"
)

func searchFor(pairs ...string) string {
	query := url.Values{"topic": {"t"}}
	for i := 0; i < len(pairs); i += 2 {
		query.Set(pairs[i], pairs[i+1])
	}
	return "/records/search/events?" + query.Encode()
}

func TestDecodedRecordsAreShownSearchedAndExported(t *testing.T) {
	r := newRig(t, 1)
	var records []*kgo.Record
	for _, value := range []string{
		`{"name": "\u5f20\u4f1f", "status": "FAILED", "amount": 101}`, `{"name":"张伟","status":"FAILED","amount":100,"says":"\"hi\""}`,
		"\x00\x00\x00\x00\x00\x00\x30\x39", "Jos\xe9", "\x00\x00\x00\x00\x07\x02a", "=1+1",
	} {
		records = append(records, &kgo.Record{Value: []byte(value), Timestamp: time.UnixMilli(1769868000000)})
	}
	records[0].Headers = []kgo.RecordHeader{{Key: "trace", Value: []byte("abc")}}
	r.produce(r.producer(), records...)

	page := r.Get("/records?topic=t")
	r.Expect(page, `{"name":"张伟","status":"FAILED","amount":101}`, "int64</span>12345", `Jos\xe9`, "00 00 00 00 07 02 61", "schema 7: no schema registry")
	r.Expect(r.Get("/records/expand?topic=t&partition=0&offset=0"), `>"张伟"<`, "trace", "abc", "Produce again")
	r.Expect(r.Get(recordURL("t", 0, 4)), "Not decoded", "00000000  00 00 00 00 07")
	r.Expect(r.Get("/records?topic=t&value-as=hex"), "00 00 30 39", "offset=2&partition=0&topic=t&topic-id=",
		"&value-as=hex")
	r.expectListed("/records?topic=t&start=time&at=1769868001")

	found := func(address string) []string { // without the link to the undecodable record
		return slices.DeleteFunc(listed(r.Get(address)), func(id string) bool { return id == "0/4" })
	}
	for address, want := range map[string][]string{
		searchFor("q", "张伟"): {"0/0", "0/1"}, searchFor("q", `"status":"FAILED"`): {"0/0", "0/1"},
		searchFor("q", `"status": "failed"`, "match", "fold"): {"0/0", "0/1"}, searchFor("q", `"hi"`): {"0/1"}, searchFor("q", "12345"): {"0/2"},
		searchFor("filter", `status = "FAILED" and amount > 100`): {"0/0"}, searchFor("filter", "amount > 1", "q", "says"): {"0/1"},
	} {
		if got := found(address); !slices.Equal(got, want) {
			t.Errorf("%s lists %v, want %v", address, got, want)
		}
	}
	r.Expect(r.Get("/records/search?topic=t&filter=a+%3D+“b”"), "The filter has a mistake at character 5")
	results := r.Get(searchFor("filter", "amount = 100"))
	r.Expect(results, "Some records could not be decoded")
	const line = `{"topic":"t","partition":0,"offset":1,"timestamp":1769868000000,"key":null,` +
		`"value":{"name":"张伟","status":"FAILED","amount":100,"says":"\"hi\""},"headers":[]}` + "\n"
	if got := r.Get(linkTo(results, "JSON lines")); got != line {
		t.Errorf("the export is %s", got)
	}
	rows, err := csv.NewReader(strings.NewReader(r.Get(linkTo(page, "CSV")))).ReadAll()
	if r.check(err); len(rows) != 7 || !slices.Equal(rows[1], []string{"0", "5", "2026-01-31T14:00:00.000Z", "", "'=1+1", "", ""}) {
		t.Errorf("the CSV export is %q", rows)
	}
	r.Expect(r.Get("/records/export?topic=t&format=csv&records=1.0"), "not valid")
}

func TestSearchFromTheNewest(t *testing.T) {
	r := newRig(t, 3)
	const count = 3 * placeholderInterval
	start := time.Now().Add(-time.Hour).UnixMilli()
	var records []*kgo.Record
	var want []string
	for i := range int64(count) { // partition 0 has no match
		records = append(records, &kgo.Record{Partition: int32(i % 3), Value: fmt.Appendf(nil, `{"n":%d}`, i%9), Timestamp: time.UnixMilli(start + i)})
		if i%9 == 1 || i%9 == 5 {
			want = append(want, fmt.Sprintf("%d/%d", i%3, i/3))
		}
	}
	r.produce(r.producer(), records...)
	slices.Reverse(want)
	first := r.Get(searchFor("filter", "n = 1 or n = 5", "start", "newest"))
	rest := r.Get(strings.Replace(linkTo(first, "Continue the search"), "/search?", "/search/events?", 1))
	if got := append(listed(first), listed(rest)...); len(listed(first)) != maxMatches || !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
	r.Expect(rest, "100%")
	if lines := strings.Count(r.Get(linkTo(first, "JSON lines")), "\n"); lines != maxMatches {
		t.Errorf("the export has %d lines", lines)
	}
}

func TestExportedTextIsNoFormula(t *testing.T) {
	for cell, want := range map[string]string{
		"=1": "'=1", "+a": "'+a", "-1+1": "'-1+1", "@a": "'@a", "\t=1": "\t'=1", " \u200b=1": " \u200b'=1", "＝1": "'＝1",
		`a;"=1`: `a;"'=1`, "a\n\n=1;=2": "a\n\n'=1;'=2", "-12.5": "-12.5", "a=b": "a=b", `{"n":-1}`: `{"n":-1}`,
		"{\n  \"@type\": [\n  -1]\n}": `{"@type":[-1]}`, `{"a":"x;=1"}`: `{"a":"x\u003b=1"}`, `{"a;=1`: `{"a;'=1`,
		`"=1"`: `"'=1"`,
	} {
		if got := defuse(cell); got != want {
			t.Errorf("%q became %q, want %q", cell, got, want)
		}
	}
}

func TestHeadersTakeColons(t *testing.T) {
	got, err := parseHeaders("a: b\nurl: http://x?q=1\nce:type=t\nc:d\ne=f: g\nnull\n"+
		"a = b\nContent-Type:a; charset=b\nurl:http://x?q=1\nmy name=x", "")
	want := []kgo.RecordHeader{
		{Key: "a", Value: []byte("b")}, {Key: "url", Value: []byte("http://x?q=1")}, {Key: "ce:type", Value: []byte("t")},
		{Key: "c", Value: []byte("d")}, {Key: "e", Value: []byte("f: g")}, {Key: "null"},
		{Key: "a", Value: []byte("b")}, {Key: "Content-Type", Value: []byte("a; charset=b")},
		{Key: "url", Value: []byte("http://x?q=1")}, {Key: "my name", Value: []byte("x")},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
}

func FuzzProduceAgainKeepsTheBytes(f *testing.F) {
	f.Add([]byte("k"), []byte("\nline\n"), "name", []byte("a: b"), false)
	f.Add([]byte("a\nb"), []byte("a\r\nb"), "__value_schema_id", []byte{1, 0, '\n'}, false)
	f.Add([]byte{}, []byte{}, "n", []byte{}, false)
	f.Add([]byte{}, []byte{}, "n", []byte{}, true)
	f.Add([]byte{}, []byte{}, " ", []byte{}, false)
	topic := new(topics.Topic)
	topic.Partitions = make([]topics.Partition, 1)
	f.Fuzz(func(t *testing.T, key, value []byte, name string, header []byte, null bool) {
		want := &kgo.Record{Key: append([]byte{}, key...), Value: append([]byte{}, value...), Headers: []kgo.RecordHeader{{Key: name, Value: header}}}
		if null {
			want.Key, want.Value, want.Headers[0].Value = nil, nil, nil
		}
		fields, err := formFields(want)
		isTrimmed := name == strings.TrimSpace(name) // the form ignores spaces around a name
		if err != nil && name != "" && isTrimmed && isEditable(name) && !strings.ContainsAny(name, "=:\n") {
			t.Fatal(err)
		}
		if err != nil || len(key)+len(value)+len(name)+len(header) > maxProducedBytes/2 {
			return
		}
		got, err := parseRecord(&web.Request{Form: fields}, topic)
		if err != nil || !reflect.DeepEqual([][]byte{got.Key, got.Value}, [][]byte{want.Key, want.Value}) ||
			!slices.EqualFunc(got.Headers, want.Headers, isSameHeader) {
			t.Errorf("%q gives %+v, %v", fields, got, err)
		}
	})
}
