package console

import (
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func (f *fixture) writeRecords(records ...*kgo.Record) {
	f.t.Helper()
	c := f.cluster.Client(f.t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer c.Close()
	f.check(c.ProduceSync(f.t.Context(), records...).FirstErr())
}

// checkRecordPages needs an empty topic "orders" with three partitions.
func (f *fixture) checkRecordPages(prefix string) {
	f.open("/records?topic=orders")
	f.waitText("No records")
	var records []*kgo.Record
	for i := range 120 {
		records = append(records, &kgo.Record{Topic: "orders", Partition: int32(i % 3), Key: fmt.Appendf(nil, "order-%d", i),
			Value: fmt.Appendf(nil, `{"id":900719925474099%04d,"paid":%t,"items":[{"sku":"A-%d","price":19.90}],"note":null}`, i, i%2 == 0, i)})
	}
	f.writeRecords(records...)
	f.writeRecords(&kgo.Record{Topic: "orders", Key: []byte("k" + markup), Value: []byte("v" + markup), Headers: []kgo.RecordHeader{
		{Key: "n" + markup, Value: []byte("h" + markup)}, {Key: "null"}, {Key: "binary", Value: []byte{0, 255}},
	}}, &kgo.Record{Topic: "orders", Key: []byte{}, Value: []byte("\x01\x02\xfe\xff")}, &kgo.Record{Topic: "orders", Key: []byte("order-1")})

	f.open("/records?topic=orders")
	f.waitText("k"+markup, "v"+markup, "01 02 fe ff", "50 records, newest first")
	f.screenshot(prefix + "records")
	f.click("Older")
	f.click("Older")
	f.waitText("23 records")
	f.click("Newer")
	f.waitText("50 records")
	f.fill("start", "time")
	f.fill("at", "1h")
	f.click("Show")
	f.waitText("order-0", "oldest first")
	f.fill("partition", "0")
	f.fill("start", "offset")
	f.fill("at", "39")
	f.click("Show")
	f.waitNoText("order-114")
	f.click("40")
	f.waitText("k"+markup, "v"+markup, "n"+markup, "h"+markup, "00 ff")
	f.clickOn("#value .segments a:last-child")
	f.waitText("00000000  76 22 27 3e")
	f.screenshot(prefix + "record-hex")
	f.open("/records/record?topic=orders&partition=0&offset=1")
	f.waitText(`"id": 9007199254740990003`, `"price": 19.90`)
	f.screenshot(prefix + "record")
	const download = `fetch(document.querySelector("#value a.button").href).then(r => r.text())`
	if got := eval[string](f.browser, download); got != string(records[3].Value) {
		f.t.Errorf("the download is %q", got)
	}

	f.open("/records/search?topic=orders&in=headers&q=" + url.QueryEscape("h"+markup))
	f.waitText("1 match in 123 records", "100%", "h"+markup)
	f.fill("q", `"A-1\d"`)
	f.fill("match", "regex")
	f.fill("in", "")
	f.clickOn(".toolbar button")
	f.waitText("10 matches in 123 records")
	f.screenshot(prefix + "records-search")

	f.click("Live")
	f.waitText("Following")
	f.writeRecords(&kgo.Record{Topic: "orders", Partition: 2, Key: []byte(markup), Value: []byte("live" + markup)})
	f.waitText("live"+markup, "Received 1 record")
	f.screenshot(prefix + "records-live")
	f.click("Stop")
	f.waitText("Stopped")
}

// checkCompactedTopic pages across the gap that the cleaner leaves.
func (f *fixture) checkCompactedTopic(replicas int16) {
	config := map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("100"), "min.cleanable.dirty.ratio": new("0")}
	_, err := f.admin.CreateTopic(f.t.Context(), 1, replicas, config, "table")
	f.check(err)
	records := []*kgo.Record{{Topic: "table", Key: []byte("first"), Value: []byte("kept")}}
	for range 5000 {
		records = append(records, &kgo.Record{Topic: "table", Key: []byte("hot"), Value: []byte("replaced")})
	}
	f.writeRecords(records...)
	testnode.Until(f.t, testnode.Patience, "compaction", func() error {
		f.writeRecords(&kgo.Record{Topic: "table", Key: []byte("hot"), Value: []byte("rolls the segment")})
		if f.open("/records?topic=table"); !strings.Contains(f.text(), "kept") {
			return fmt.Errorf("the newest page lacks the first record: %s", f.text())
		}
		return nil
	})
	f.open("/records/record?topic=table&partition=0&offset=100")
	f.waitText("holds no record any more")
}

func quickCleaner() map[string]string { return map[string]string{"log.cleaner.backoff.ms": "100"} }

func TestRecords(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Props: quickCleaner()})
	f.createTopic("orders", 3)
	f.waitShape("orders", 3, 3)
	f.checkRecordPages("")
	f.checkCompactedTopic(3)
	groups, err := f.admin.ListGroups(t.Context())
	if f.check(err); len(groups) > 0 {
		t.Errorf("browsing has created groups: %v", groups.Groups())
	}

	f.open("/records/follow?topic=orders")
	f.waitText("Following")
	f.cluster.Node(1).Kill(t)
	f.appendRecords("orders", 3, 1, 1)
	f.waitText("Received 3 records")
}

func TestSearchIsCancelledAndLimited(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.createTopic("large", 1)
	c := f.cluster.Client(t)
	for range 40 {
		f.check(c.ProduceSync(t.Context(), &kgo.Record{Topic: "large", Value: []byte(strings.Repeat("a", 900_000))}).FirstErr())
	}
	slow := "?topic=large&match=regex&q=" + url.QueryEscape(".{900}b") // takes minutes
	for range 4 {                                                      // one more than may run at a time
		f.open("/records/search" + slow)
		f.waitFor("progress")
		f.click("Cancel")
		f.waitText("Stopped")
	}
	f.reloadUntilSearched("/records/search?topic=large&q=b")
	busy := eval[string](f.browser, `Promise.any([1, 2, 3, 4].map(n => fetch("/records/search/events`+slow+`&n=" + n).then(r => r.text())))`)
	if !strings.Contains(busy, "at most 3 searches") {
		t.Errorf("a fourth search got %s", busy)
	}
	f.open("/topics") // leaving the page ends the other three
	f.reloadUntilSearched("/records/search?topic=large&q=b")
}

func (f *fixture) reloadUntilSearched(path string) {
	f.t.Helper()
	testnode.Until(f.t, testnode.Patience, "a free search", func() error {
		f.open(path)
		if f.waitFor(`[data-stream]:not([data-state="running"])`); !strings.Contains(f.text(), "No record matches") {
			return fmt.Errorf("the page says %s", f.text())
		}
		return nil
	})
}

func TestProducedRecordEqualsItsCommand(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.createTopic("orders", 3)
	f.waitShape("orders", 3, 3)
	consumer := f.cluster.Client(t, kgo.ConsumeTopics("orders"))
	for i, tc := range []struct {
		fields  map[string]string
		confirm string
		want    kgo.Record
	}{
		{map[string]string{"key": markup, "value": "{\n  \"a\": \"100%\\n é $HOME\"\n}\n", "headers": "a=1,2;3:4\nnull\nempty=\n" + markup}, "",
			kgo.Record{Key: []byte(markup), Value: []byte("{\n  \"a\": \"100%\\n é $HOME\"\n}\n"), Headers: []kgo.RecordHeader{
				{Key: "a", Value: []byte("1,2;3:4")}, {Key: "null"}, {Key: "empty", Value: []byte{}},
				{Key: `"'><img src`, Value: []byte(`x onerror=alert(1)><script>alert(2)</script>`)},
			}}},
		{map[string]string{"key": "-|<value><null>", "value-format": "null"}, "orders", kgo.Record{Key: []byte("-|<value><null>")}},
		{map[string]string{"key-format": "empty", "value": "00 0d ff 31", "value-format": "hex", "headers": "a=b"}, "",
			kgo.Record{Key: []byte{}, Value: []byte("\x00\r\xff1"), Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("b")}}}},
		{map[string]string{"value": "–x"}, "", kgo.Record{Value: []byte("–x")}},
		{map[string]string{"value": "-1", "headers": "a: b"}, "", kgo.Record{Value: []byte("-1"), Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("b")}}}},
		{map[string]string{}, "", kgo.Record{Value: []byte{}}},
	} {
		f.open("/records/produce?topic=orders")
		f.fill("partition", "2")
		for name, value := range tc.fields {
			f.fill(name, value)
		}
		if i == 0 {
			f.screenshot("produce")
		}
		if f.click("Preview"); i == 0 {
			f.screenshot("produce-preview")
		}
		f.pasteCommand()
		f.confirm(tc.confirm)
		f.waitText(fmt.Sprintf("written to partition 2 at offset %d.", 2*i+1))
		for range 2 {
			got := consumer.PollRecords(t.Context(), 1).Records()[0]
			if len(got.Headers) == 0 {
				got.Headers = nil
			}
			if !reflect.DeepEqual([]any{got.Key, got.Value, got.Headers}, []any{tc.want.Key, tc.want.Value, tc.want.Headers}) {
				t.Errorf("offset %d has %q %q %q, want the record of %q", got.Offset, got.Key, got.Value, got.Headers, tc.fields)
			}
		}
	}
}

func TestTopicsAndRecordsOfApacheKafka(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Members: []testnode.Member{{System: testnode.Apache}}, Props: quickCleaner()}, "--read-only")
	_, err := f.admin.CreateTopic(t.Context(), 3, 1, map[string]*string{"retention.ms": new("86400000")}, "orders")
	f.check(err)
	f.waitShape("orders", 3, 1)
	f.checkRecordPages("kafka-")
	f.checkCompactedTopic(1)
	f.open("/topics")
	f.waitText("Healthy", "kB")
	f.click("orders")
	f.waitText("124", "leader")
	f.waitNoText("Delete")
	f.click("0")
	f.waitText("No problem found", "High watermark 43")
	f.open("/topics/config?name=orders")
	f.waitText("86400000", "(1d)", "cleanup.policy")
	f.waitNoText("Weir ignores")
	f.screenshot("kafka-topic-config")
}
