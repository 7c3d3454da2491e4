package records

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/console/pagetest"
	"weir/weirtest"
)

func TestLinksDoNotLeadIntoARecreatedTopic(t *testing.T) {
	r := newRig(t, 1)
	r.produce(r.producer(), kgo.StringRecord("first"))
	hits := r.Get("/records/search/events?topic=t&q=first")
	export, again := linkTo(hits, "CSV"), linkTo(r.Get(recordURL("t", 0, 0)), "Produce again")
	r.Expect(r.Get(export), "first")
	r.Expect(r.Get(again), "first")
	cluster := kadm.NewClient(client.Library(r.Client))
	_, err := cluster.DeleteTopic(t.Context(), "t")
	r.check(err)
	_, err = cluster.CreateTopic(t.Context(), 1, 1, nil, "t")
	r.check(err)
	r.Await("/records?topic=t", "Nothing has been written")
	r.produce(r.producer(), kgo.StringRecord("second"))
	for _, address := range []string{export, again} {
		page := r.Get(address)
		r.Expect(page, "created again")
		r.ExpectNone(page, "second", "The request failed")
	}
}

func TestHiddenRecordsAreNotCalledMissing(t *testing.T) {
	r := newRig(t, 1)
	c := r.producer(kgo.TransactionalID("x"))
	r.check(c.BeginTransaction())
	r.produce(c, kgo.StringRecord("open"))
	page := r.Get("/records?topic=t")
	r.Expect(page, "An open transaction holds back records", "No committed records")
	r.ExpectNone(page, "Nothing has been written")
	r.check(c.EndTransaction(t.Context(), kgo.TryAbort))
	r.Await("/records?topic=t", "only records that were aborted")
}

func TestSearchListsHitsInOrderOfTime(t *testing.T) {
	r := newRig(t, 2)
	var records []*kgo.Record
	start := time.Now().Add(-time.Hour)
	for i := range int32(4) {
		at := start.Add(time.Duration(i) * time.Second)
		records = append(records, &kgo.Record{Partition: 1 - i%2, Value: []byte("hit"), Timestamp: at})
	}
	r.produce(r.producer(), records...)
	r.expectListed("/records/search/events?topic=t&q=hit", "1/0", "0/0", "1/1", "0/1")
}

func TestProduceAgainKeepsThePartitionOnlyWithTheKey(t *testing.T) {
	const partitions, action = 7, "/records/produce"
	r := newRig(t, partitions)
	byKey := func(key string) int { return int(keyed.CRC32.Partition([]byte(key), partitions)) }
	stored := 0
	for stored == byKey("old") || stored == byKey("new") {
		stored++
	}
	r.produce(r.producer(), &kgo.Record{Partition: int32(stored), Key: []byte("old"), Value: []byte("v")})
	r.fillByHash(keyed.CRC32, partitions)
	form := r.Get(linkTo(r.Get(recordURL("t", int32(stored), 0)), "Produce again"))
	flag := func(partition int) string { return fmt.Sprint("--partition ", partition) }
	r.Expect(r.Submit(form, action, "value", "other"), flag(stored))
	r.Expect(r.Submit(form, action, "key", "new", "partition", fmt.Sprint(stored)), flag(stored))
	r.Expect(r.Submit(form, action, "key", "new"), "Choose a key hash") // the old key fits no hash
	preview := r.Submit(form, action, "key", "new", "partitioner", "crc32")
	r.Expect(preview, flag(byKey("new")))
	r.Expect(r.Submit(r.Get(linkTo(preview, "Edit")), action, "value", "corrected"), "new", flag(byKey("new")))
	r.Expect(r.Submit(form, action, "partition", "9"), "Check your input", "no partition")
	tombstone := r.Submit(form, action, "value", "", "value-format", "null")
	r.Expect(tombstone, flag(stored))
}

func (r rig) fillByHash(h keyed.Hash, partitions int) {
	var records []*kgo.Record
	for n := range 50 {
		key := fmt.Append(nil, "user", n)
		records = append(records, &kgo.Record{Partition: h.Partition(key, partitions), Key: key, Value: key})
	}
	r.produce(r.producer(), records...)
}

func TestKeysOfMixedProducers(t *testing.T) {
	const partitions, action = 7, "/records/produce"
	r := newRig(t, partitions)
	r.fillByHash(keyed.CRC32, partitions)
	r.fillByHash(keyed.Murmur2, partitions)
	place := func(h keyed.Hash, key string) int32 { return h.Partition([]byte(key), partitions) }
	r.Expect(r.Post(action, "topic", "t", "key", "other", "value", "v"), "Choose a key hash or a partition")
	r.Expect(r.Post(action, "topic", "t", "key", "other", "value", "v", "partitioner", "crc32"),
		fmt.Sprint("--partition ", place(keyed.CRC32, "other")))
	result := r.Confirm(r.Post(action, "topic", "t", "key", "user0", "value-format", "null"), "t")
	for _, h := range []keyed.Hash{keyed.CRC32, keyed.Murmur2} {
		r.Expect(result, fmt.Sprintf("partition %d at offset", place(h, "user0")))
	}
}

func TestRefusalHasTheBrokersReason(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("t", 1))
	c := pagetest.New(t, cluster.Bootstrap(), register)
	preview := c.Post("/records/produce", "topic", "t", "value", "without a key")
	compact := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
	results, err := kadm.NewClient(client.Library(c.Client)).AlterTopicConfigs(t.Context(), compact, "t")
	if err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
	keyless := &kgo.Record{Topic: "t"}
	for c.Client.ProduceSync(t.Context(), keyless).FirstErr() == nil { // until the log has the new policy
		keyless = &kgo.Record{Topic: "t"}
	}
	c.Expect(c.Confirm(preview, ""), "was not written", "cannot accept message without key")
}

func TestOffsetsAreNotGuessed(t *testing.T) {
	r := newRig(t, 1)
	r.Expect(r.Get("/records?topic=t&start=offset&at=1,5"), "An offset is a whole number")
	r.ExpectNone(r.Get("/records?topic=t&start=offset&at=1,500"), "An offset is a whole number")
}

func TestRefusedLoginMeansNotWritten(t *testing.T) {
	for _, isSent := range []bool{false, true} {
		gaveUp := false
		d := &delivery{giveUp: func() { gaveUp = true }}
		d.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, errors.New("connection refused"))
		d.OnBrokerWrite(kgo.BrokerMetadata{}, kmsg.Metadata.Int16(), 10, 0, 0, nil)
		if isSent {
			d.OnBrokerWrite(kgo.BrokerMetadata{}, kmsg.Produce.Int16(), 10, 0, 0, nil)
		}
		d.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, kerr.SaslAuthenticationFailed)
		err := d.explainSilence(0)
		if gaveUp == isSent || strings.Contains(err.Error(), "may still be written") != isSent {
			t.Errorf("sent: %t, given up: %t, error: %v", isSent, gaveUp, err)
		}
	}
}
