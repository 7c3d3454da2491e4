package gauge

import (
	"context"
	"crypto/rand"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// CheckStored requires that the log has every acknowledged record, and those of idempotent producers once and in order.
// All producers must write to one topic. options configure the client that reads it.
func CheckStored(t *testing.T, limit time.Duration, gauges []*Gauge, options ...kgo.Opt) {
	gauges = slices.DeleteFunc(slices.Clone(gauges), func(g *Gauge) bool { return g.Role == Consumer })
	acked := map[*Gauge][]stamp{}
	for _, g := range gauges {
		g.mu.Lock()
		acked[g] = slices.Clone(g.acked)
		g.mu.Unlock()
	}
	stored := readStored(t, limit, gauges[0].Spec, options)
	for _, g := range gauges {
		idempotent := g.Idempotent || slices.Contains([]Library{Java, FranzGo, KafkaPython}, g.Library) ||
			slices.Contains(g.Settings, Idempotence)
		last, found := map[int32]int64{}, map[stamp]bool{}
		for _, s := range stored[g.Name] {
			if idempotent && s.value <= last[s.partition] {
				t.Errorf("%s: record %v is repeated or out of order", g.Name, s)
			}
			last[s.partition], found[s] = s.value, true
		}
		lost := slices.DeleteFunc(acked[g], func(s stamp) bool { return found[s] })
		t.Logf("%s: %d of %d acknowledged records are lost", g.Name, len(lost), len(acked[g]))
		if len(lost) > 0 {
			t.Errorf("%s: acknowledged records are lost: %v", g.Name, lost)
		}
	}
}

// CheckNoRepeats requires that the log has no record twice, also of producers without idempotence.
func CheckNoRepeats(t *testing.T, limit time.Duration, producers []*Gauge, options ...kgo.Opt) {
	stored := readStored(t, limit, producers[0].Spec, options)
	for _, g := range producers {
		found := map[stamp]bool{}
		for _, s := range stored[g.Name] {
			found[s] = true
		}
		total := len(stored[g.Name])
		if total == 0 || len(found) < total {
			t.Errorf("%s: %d of %d stored records are repeats", g.Name, total-len(found), total)
		}
	}
}

// readStored returns the records of each producer, up to a marker that it writes to each partition.
func readStored(t *testing.T, limit time.Duration, spec Spec, options []kgo.Opt) map[string][]stamp {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	reader, err := kgo.NewClient(append(slices.Clip(options), kgo.ConsumeTopics(spec.Topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	failOn(t, err)
	defer reader.Close()
	marker := rand.Text()
	for p := range spec.Partitions {
		failOn(t, reader.ProduceSync(ctx, &kgo.Record{Topic: spec.Topic, Partition: p, Key: []byte(marker), Value: []byte("0")}).FirstErr())
	}
	stored := map[string][]stamp{}
	for len(stored[marker]) < int(spec.Partitions) {
		fetches := reader.PollFetches(ctx)
		failOn(t, fetches.Err())
		for _, r := range fetches.Records() {
			value, err := strconv.ParseInt(string(r.Value), 10, 64)
			failOn(t, err)
			stored[string(r.Key)] = append(stored[string(r.Key)], stamp{r.Partition, value})
		}
	}
	return stored
}
