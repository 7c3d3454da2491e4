package suites

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/testnode"
)

// The coordinator resolves the pattern of a consumer group (KIP-848). As in Apache Kafka, it can match an internal topic.
func TestPatternSubscription(t *testing.T) {
	seeds := kgo.SeedBrokers(strings.Split(nodes(t, 3), ",")...)
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	producer, err := kgo.NewClient(seeds, kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders-v2"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	consumer, err := kgo.NewClient(seeds, kgo.ConsumerGroup("g"), kgo.ServerSideBalancer(), kgo.DisableAutoCommit(),
		kgo.ConsumeRegex(), kgo.ConsumeTopics("orders", "__consumer_offsets"))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	missing := map[string]bool{"orders": true, "orders-v2": true, "__consumer_offsets": true}
	for len(missing) > 0 {
		fetches := consumer.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("no records of %v: %v", slices.Sorted(maps.Keys(missing)), fetches.Errors())
		}
		fetches.EachRecord(func(r *kgo.Record) { delete(missing, r.Topic) })
	}
}
