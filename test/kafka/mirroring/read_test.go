package mirroring

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
)

// lastKey marks the last record of each partition.
const lastKey = "the last one"

type place struct {
	topic     string
	partition int32
}

// record is all that a consumer sees of a record or a marker, except for the leader epoch.
type record struct {
	offset, timestamp, producer int64
	epoch                       int16
	key, value, headers         string
	tombstone, txn, marker      bool
}

func (r record) isAborted() bool { return strings.Contains(r.headers, load.AbortedHeader) }

// logs is what a consumer reads with one isolation level.
type logs map[place][]record

// contents is what consumers read with each isolation level.
type contents struct{ uncommitted, committed logs }

// finishTopics writes the last record to every partition, and returns these.
func (s *site) finishTopics(t *testing.T) (places []place) {
	var records []kgo.Record
	s.administer(t, "the partitions", func(ctx context.Context, admin *kadm.Client) error {
		topics, err := admin.ListTopics(ctx)
		if err = errors.Join(err, topics.Error()); err == nil {
			delete(topics, oldLZ4)
			topics.EachPartition(func(p kadm.PartitionDetail) {
				places = append(places, place{p.Topic, p.Partition})
				records = append(records, kgo.Record{Topic: p.Topic, Partition: p.Partition, Key: []byte(lastKey), Value: []byte{}})
			})
		}
		return err
	})
	s.produce(t, records, kgo.DisableIdempotentWrite())
	return places
}

func (s *site) readAll(t *testing.T, places []place) contents {
	t.Helper()
	return contents{s.read(t, places, kgo.ReadUncommitted()), s.read(t, places, kgo.ReadCommitted())}
}

// read consumes partitions from their start to their last record.
func (s *site) read(t *testing.T, places []place, level kgo.IsolationLevel) logs {
	t.Helper()
	from := map[string]map[int32]kgo.Offset{}
	for _, p := range places {
		if from[p.topic] == nil {
			from[p.topic] = map[int32]kgo.Offset{}
		}
		from[p.topic][p.partition] = kgo.NewOffset().AtStart()
	}
	client, err := s.connect(kgo.ConsumePartitions(from), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	check(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	out, left := logs{}, slices.Clone(places)
	for len(left) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%v are not read to their end: %v", left, fetches.Errors())
		}
		for _, r := range fetches.Records() {
			p := place{r.Topic, r.Partition}
			if !slices.Contains(left, p) {
				continue
			}
			out[p] = append(out[p], record{
				r.Offset, max(r.Timestamp.UnixMilli(), -1), r.ProducerID, r.ProducerEpoch, string(r.Key), string(r.Value), fmt.Sprint(r.Headers),
				r.Value == nil, r.Attrs.IsTransactional(), r.Attrs.IsControl(),
			})
			if string(r.Key) == lastKey {
				left = slices.DeleteFunc(left, func(q place) bool { return q == p })
			}
		}
	}
	return out
}

// latest returns the last record of each key, which compaction must keep. Tombstones stay for a day.
func latest(records []record) []record {
	byKey := map[string]record{}
	for _, r := range records {
		if !r.marker {
			byKey[r.key] = r
		}
	}
	return slices.SortedFunc(maps.Values(byKey), func(a, b record) int { return int(a.offset - b.offset) })
}

// common returns the records of a at the offsets that b has too.
func common(a, b []record) []record {
	return slices.DeleteFunc(slices.Clone(a), func(r record) bool {
		_, found := slices.BinarySearchFunc(b, r.offset, func(o record, offset int64) int { return int(o.offset - offset) })
		return !found
	})
}

func wantEqual(t *testing.T, what string, got, want []record) {
	t.Helper()
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s: got %+v, want %+v", what, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%s: got %d records, want %d", what, len(got), len(want))
	}
}

// wantContents compares a site with the source. Each side compacts at its own pace.
func (s *site) wantContents(t *testing.T, who string, places []place, want contents) {
	t.Helper()
	got, count := s.readAll(t, places), 0
	for _, p := range places {
		what := fmt.Sprintf("%s, %s-%d", who, p.topic, p.partition)
		count += len(got.uncommitted[p])
		if i := slices.IndexFunc(got.committed[p], record.isAborted); i >= 0 {
			t.Fatalf("%s: read_committed returns %+v", what, got.committed[p][i])
		}
		if p.topic != state {
			wantEqual(t, what+", read_uncommitted", got.uncommitted[p], want.uncommitted[p])
			wantEqual(t, what+", read_committed", got.committed[p], want.committed[p])
			continue
		}
		wantEqual(t, what+", read_uncommitted", common(got.uncommitted[p], want.uncommitted[p]), common(want.uncommitted[p], got.uncommitted[p]))
		wantEqual(t, what+", read_committed", common(got.committed[p], want.committed[p]), common(want.committed[p], got.committed[p]))
		wantEqual(t, what+", the latest values", latest(got.committed[p]), latest(want.committed[p]))
	}
	t.Logf("%s: %d records and markers match the source's", who, count)
}

// awaitCompaction waits until every partition of the compacted topic has lost records.
func (s *site) awaitCompaction(t *testing.T) {
	t.Helper()
	for p := range int32(partitions) {
		s.retry(t, "compaction", func(ctx context.Context, client *kgo.Client) error {
			fetches := client.PollFetches(ctx)
			if records := fetches.Records(); len(records) == 0 || records[len(records)-1].Offset < int64(len(records)) {
				return errors.Join(fetches.Err(), fmt.Errorf("%s-%d has %d records and no gap", state, p, len(records)))
			}
			return nil
		}, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{state: {p: kgo.NewOffset().AtStart()}}), kgo.KeepControlRecords())
	}
}
