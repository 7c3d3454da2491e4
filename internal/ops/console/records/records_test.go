package records

import (
	"bufio"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/subjects"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

type rig struct {
	*pagetest.Console
	t         *testing.T
	bootstrap string
}

func register(r *web.Router) {
	none := subjects.Registry{Open: func(*web.Request) (*sr.Client, error) { return nil, schemas.ErrNoRegistry }}
	Register(r, func(*web.Request) (*decode.Decoder, error) { return new(decode.Decoder), nil }, none)
}

func newRig(t *testing.T, partitions int32) rig {
	cluster := weirtest.Start(t, weirtest.Topic("t", partitions), weirtest.Setting("transaction.state.log.num.partitions", "1"))
	return rig{pagetest.New(t, cluster.Bootstrap(), register), t, cluster.Bootstrap()}
}

func (r rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r rig) producer(opts ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(r.bootstrap), kgo.DefaultProduceTopic("t"), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	r.check(err)
	r.t.Cleanup(c.Close)
	return c
}

func (r rig) produce(c *kgo.Client, records ...*kgo.Record) {
	r.t.Helper()
	r.check(c.ProduceSync(r.t.Context(), records...).FirstErr())
}

// listed returns the records that a page links to, as "partition/offset".
func listed(body string) (ids []string) {
	for _, m := range regexp.MustCompile(`/records/record\?offset=(\d+)&amp;partition=(\d+)`).FindAllStringSubmatch(body, -1) {
		ids = append(ids, m[2]+"/"+m[1])
	}
	return ids
}

func linkTo(body, label string) string {
	if m := regexp.MustCompile(`href="([^"]*)">` + label + `<`).FindStringSubmatch(body); m != nil {
		return html.UnescapeString(m[1])
	}
	return ""
}

func (r rig) expectListed(address string, want ...string) {
	r.t.Helper()
	if body := r.Get(address); !slices.Equal(listed(body), want) {
		r.t.Errorf("%s lists %v, want %v: %s", address, listed(body), want, body)
	}
}

func TestProduceToCompactedTopicNeedsKey(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("t", 1), weirtest.Setting("log.cleanup.policy", "compact"))
	c := pagetest.New(t, cluster.Bootstrap(), register)
	c.Expect(c.Post("/records/produce", "topic", "t", "value", "v"), "every record needs a key")
	c.Expect(c.Post("/records/produce", "topic", "t", "key", "k", "value", "v"), "Review the change")
}

func TestBrowseAndSearch(t *testing.T) {
	r := newRig(t, 3)
	const count = 640
	start := time.Now().Add(-time.Hour).UnixMilli()
	var records []*kgo.Record
	for i := range int64(count) { // partition 2 stays empty, and partition 1 has timestamps that go back
		rec := &kgo.Record{Key: fmt.Appendf(nil, "key-%d", i), Value: fmt.Appendf(nil, "Value %d", i), Timestamp: time.UnixMilli(start + i)}
		if i%4 == 1 {
			rec.Partition, rec.Timestamp = 1, time.UnixMilli(start+i*7%count)
		}
		records = append(records, rec)
	}
	records[8].Headers = []kgo.RecordHeader{{Key: "trace", Value: []byte("<b>needle</b>")}}
	r.produce(r.producer(kgo.ProducerBatchMaxBytes(1024)), records...)

	for _, walk := range [][3]string{{"/records?topic=t", "Older", "Newer"}, {"/records?topic=t&start=oldest", "Newer", "Older"}} {
		var seen, previous []string
		for address := walk[0]; address != ""; {
			body := r.Get(address)
			if previous != nil {
				if back := listed(r.Get(linkTo(body, walk[2]))); len(back) != pageSize || slices.Contains(back, listed(body)[0]) {
					t.Fatalf("going back from %s lists %v", address, back)
				}
			}
			previous = listed(body)
			seen, address = append(seen, previous...), linkTo(body, walk[1])
		}
		if distinct := len(slices.Compact(slices.Sorted(slices.Values(seen)))); len(seen) != count || distinct != count {
			t.Errorf("%s: %d records, %d distinct, want %d", walk[0], len(seen), distinct, count)
		}
	}
	r.expectListed("/records?topic=t&partition=0&start=offset&at=478", "0/478", "0/479")
	r.expectListed(fmt.Sprintf("/records?topic=t&partition=0&start=time&at=%d", start+count-1), "0/479")
	r.expectListed("/records?topic=t&start=time&at=2200-01-01")
	r.Expect(r.Get("/records?topic=t&start=time&at=soon"), "Write the time as")
	r.Expect(r.Get("/records?topic=t&start=offset&at=9999"), "beyond the end of the log")
	r.Expect(r.Get("/records?topic=t&partition=3"), "within 0-2")
	r.Expect(r.Get("/records?topic=other"), "There is no topic other.")

	const search = "/records/search/events?topic=t&"
	r.expectListed(search+"q=needle", "0/6")
	r.expectListed(search + "q=needle&in=value")
	r.expectListed(search + "q=value+639")
	r.expectListed(search+"q=value+639&match=fold", "0/479")
	r.expectListed(search+"q=^key-[01]$&match=regex&in=key", "0/0", "1/0")
	r.Expect(r.Get(search+"q=(&match=regex"), "missing closing )")
	r.Expect(r.Get(search+"q=.{1000}.{1000}.&match=regex"), "too complex")
	first := r.Get(search + "q=key")
	rest := r.Get(strings.Replace(linkTo(first, "Continue the search"), "/search?", "/search/events?", 1))
	all := slices.Compact(slices.Sorted(slices.Values(append(listed(first), listed(rest)...))))
	if len(listed(first)) != maxMatches || len(listed(rest)) != count-maxMatches || len(all) != count {
		t.Errorf("the search found %d and then %d records, %d distinct", len(listed(first)), len(listed(rest)), len(all))
	}

	topics, err := kadm.NewClient(client.Library(r.Client)).ListTopicsWithInternal(t.Context())
	if r.check(err); len(topics) != 1 {
		t.Errorf("browsing has created topics: %v", topics.Names())
	}
}

func TestTransactions(t *testing.T) {
	r := newRig(t, 1)
	c := r.producer(kgo.TransactionalID("x"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		r.check(c.BeginTransaction())
		r.produce(c, kgo.StringRecord("ended"))
		r.check(c.EndTransaction(t.Context(), end))
	}
	r.check(c.BeginTransaction())
	r.produce(c, kgo.StringRecord("open"))
	r.expectListed("/records?topic=t&uncommitted=1", "0/4", "0/3", "0/2", "0/1", "0/0")
	for _, address := range []string{"/records?topic=t", "/records/search/events?topic=t&q=e"} {
		r.expectListed(address, "0/2")
		r.Expect(r.Get(address), "partition 0 from offset 4 on")
	}
	for offset, want := range []string{"Aborted:", "Abort marker", "Committed", "Commit marker", "Pending"} {
		r.Expect(r.Get(recordURL("t", 0, int64(offset))), want)
	}
}

func TestProduceAndShow(t *testing.T) {
	r := newRig(t, 1)
	produce := func(confirm string, fields ...string) {
		r.Expect(r.Confirm(r.Post("/records/produce", append(fields, "topic", "t")...), confirm), "was written to partition 0")
	}
	produce("", "value", `{"id":12345678901234567890123,"<b>":1.10}`, "headers", "null\r\nempty=\r\n")
	produce("t", "key", "k", "value-format", "null")
	produce("", "key-format", "empty", "value", "00 ff", "value-format", "hex")
	large := strings.Repeat("é", 2<<20)
	r.produce(r.producer(kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(8<<20)), kgo.StringRecord(large+"end"))

	body := r.Get(recordURL("t", 0, 0))
	r.Expect(body, ">12345678901234567890123<", ">1.10<", `record-null">null<`, `record-null">empty<`)
	if strings.Contains(body, "<b>") {
		t.Error("markup in a value reached the page")
	}
	r.Expect(r.Get(recordURL("t", 0, 1)), "a tombstone")
	r.Expect(r.Get(recordURL("t", 0, 2)), `record-null">empty<`, "00000000  00 ff")
	r.Expect(r.Get(recordURL("t", 0, 2)+"&value=text"), `\x00\xff`)
	r.Expect(r.Get(recordURL("t", 0, 4)), "the high watermark is 4")
	if body := r.Get(recordURL("t", 0, 3)); len(body) > 2*maxShownBytes || !strings.Contains(body, "download it for the rest") {
		t.Errorf("the page of a large record has %d bytes or no note", len(body))
	}
	r.Expect(r.Get("/records/search/events?topic=t&q=en.$&match=regex"), "<mark>end</mark>")
	for range maxDownloads + 1 {
		if got := r.Get("/records/download?topic=t&partition=0&offset=3&part=value"); got != large+"end" {
			t.Fatalf("the download has %d bytes", len(got))
		}
	}
	r.Expect(r.Post("/records/produce", "topic", "t", "value", "x", "value-format", "null"), "must be blank")
}

func TestFollowEndsWithItsPage(t *testing.T) {
	r := newRig(t, 1)
	c := r.producer()
	r.produce(c, kgo.StringRecord("earlier"))
	server := httptest.NewServer(r)
	defer server.Close() // waits for the handler
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/records/follow/events?topic=t", nil)
	r.check(err)
	resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
	r.check(err)
	defer func() { r.check(resp.Body.Close()) }()
	produced := false
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if ids := listed(lines.Text()); ids != nil {
			if !slices.Equal(ids, []string{"0/1"}) {
				t.Errorf("the live view shows %v", ids)
			}
			return
		}
		if !produced && strings.Contains(lines.Text(), "Following") {
			r.produce(c, kgo.StringRecord("later"))
			produced = true
		}
	}
	t.Error("the stream ended without the record")
}
