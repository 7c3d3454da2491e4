package api

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/reader"
	"weir/internal/addon/tier/reader/readertest"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication/isr"
	"weir/internal/node/share"
)

const storeLatency = 50 * time.Millisecond

// tieredRig is a rig whose partitions have offsets 0 to 3 in two remote segments of leader epoch 4, and offset 4 locally in epoch 5.
// All have the timestamp 1000.
type tieredRig struct {
	*rig
	tier *readertest.Tier
}

func tieredTest(t *testing.T, partitions int32, test func(t *testing.T, r *tieredRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &tieredRig{newRig(t, partitions, 1), readertest.New(t, archive.Options{Layout: archive.Local})}
		o := reader.DefaultOptions(0)
		o.Archive, o.View, o.Config = r.tier.Archive, r.tier.View, brokerConfigs(t, nil).Effective
		o.Clock, o.Buffers, o.Logger = r.clock, new(batch.Pool), slog.New(slog.DiscardHandler)
		remote := reader.New(o)
		defer remote.Stop()
		r.remote = remote
		for p := range partitions {
			r.tier.Attach(r.replica(p))
			for range 2 {
				r.append(p)
				r.append(p)
				if err := r.replica(p).Log().Roll(); err != nil {
					t.Fatal(err)
				}
			}
			r.tier.Offload(r.replica(p))
			r.replica(p).Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 5, PartitionEpoch: 5}, r.clock.Now())
			r.append(p)
		}
		r.tier.OnGet(func(ctx context.Context, _ string) error {
			clock.Sleep(ctx, r.clock, storeLatency)
			return nil
		})
		test(t, r)
	})
}

// offsetsIn returns the last offset of each batch or message of a row.
func (r *rig) offsetsIn(p wire.FetchPartition) (offsets []int64) {
	raw := p.Bytes
	for _, region := range p.Regions {
		var err error
		if raw, err = region.AppendTo(raw); err != nil {
			r.Fatal(err)
		}
	}
	for e, rest, err := batch.NextEntry(raw); err == nil; e, rest, err = batch.NextEntry(rest) {
		offsets = append(offsets, e.LastOffset())
	}
	return offsets
}

// timedFetch returns the rows of a response, and how long it took in the bubble.
func (r *rig) timedFetch(req *kmsg.FetchRequest) (map[int32]wire.FetchPartition, time.Duration) {
	began := time.Now()
	res := r.fetcher().Handle(r.Context(), r.call(), req).(*wire.FetchResponse)
	r.Cleanup(res.Release)
	return rows(res), time.Since(began)
}

func TestEveryFetchVersionReadsRemoteRecords(t *testing.T) {
	for version := range int16(19) {
		tieredTest(t, 1, func(t *testing.T, r *tieredRig) {
			req := fetchQuery{order: all(1), at: map[int32]int64{0: 2}}.request() // which asks for no wait
			req.Version, req.ReplicaState.ID, req.Topics[0].Topic = version, -1, "t"
			if version >= 11 {
				r.replica(0).Follow(2, 6, 6)
			}
			got, took := r.timedFetch(req)
			if p := got[0]; !slices.Equal(r.offsetsIn(p), []int64{2, 3}) || p.LogStartOffset != 0 || p.HighWatermark != 5 || took > 3*storeLatency {
				t.Errorf("v%d: %+v after %v", version, p, took)
			}
		})
	}
}

func TestOldClientsGetAnErrorThatTheyRetry(t *testing.T) {
	tieredTest(t, 1, func(t *testing.T, r *tieredRig) {
		r.tier.OnGet(func(context.Context, string) error { return store.ErrUnreachable })
		for version, want := range map[int16]*kerr.Error{5: kerr.NotLeaderForPartition, 6: kerr.KafkaStorageError} {
			req := fetchQuery{order: all(1)}.request()
			req.Version, req.Topics[0].Topic = version, "t"
			if got, _ := r.timedFetch(req); got[0].ErrorCode != want.Code {
				t.Errorf("v%d: %+v", version, got[0])
			}
		}
	})
}

func TestFollowerLearnsThatAnOffsetHasMoved(t *testing.T) {
	tieredTest(t, 1, func(t *testing.T, r *tieredRig) {
		if err := r.replica(0).RaiseLogStart(5, 1); err != nil {
			t.Fatal(err)
		}
		for offset, want := range map[int64]*kerr.Error{0: kerr.OffsetOutOfRange, 3: kerr.OffsetMovedToTieredStorage} {
			req := fetchQuery{order: all(1), at: map[int32]int64{0: offset}, wait: time.Minute}.request()
			req.ReplicaID = 2
			got, took := r.timedFetch(req)
			if p := got[0]; p.ErrorCode != want.Code || took > 0 || r.tier.Gets() > 0 || offset == 3 && (p.LogStartOffset != 1 || p.HighWatermark != 5) {
				t.Errorf("offset %d: %+v after %v", offset, p, took)
			}
		}
	})
}

func TestStoreNeverDelaysLocalPartitions(t *testing.T) {
	refuse := func(context.Context, string) error { return store.ErrUnreachable }
	for name, c := range map[string]struct {
		fault func(*readertest.Tier)
		code  int16
	}{
		"hung":       {func(x *readertest.Tier) { x.OnGet(readertest.Hang) }, 0},
		"failing":    {func(x *readertest.Tier) { x.OnGet(refuse) }, kerr.KafkaStorageError.Code},
		"not loaded": {func(x *readertest.Tier) { x.SetLoaded(false) }, kerr.ReplicaNotAvailable.Code},
	} {
		t.Run(name, func(t *testing.T) {
			tieredTest(t, 2, func(t *testing.T, r *tieredRig) {
				c.fault(r.tier)
				q := fetchQuery{order: all(2), at: map[int32]int64{1: 4}, wait: time.Minute}
				if got, took := r.timedFetch(q.request()); len(r.offsetsIn(got[1])) != 1 || len(got) != 2 || took > 0 {
					t.Errorf("with a local record: %+v after %v", got, took)
				}
				q.at[1] = 5
				if got, took := r.timedFetch(q.request()); got[0].ErrorCode != c.code || took != 500*time.Millisecond {
					t.Errorf("without: %+v after %v", got, took)
				}
				time.AfterFunc(time.Millisecond, func() { r.append(1) })
				if got, took := r.timedFetch(q.request()); len(r.offsetsIn(got[1])) != 1 || took != time.Millisecond {
					t.Errorf("with one that arrives: %+v after %v", got, took)
				}
			})
		})
	}
}

// Partition 0 always has a local record, and each response has room for only one batch.
func TestRemotePartitionsAdvanceBesideABusyLocalOne(t *testing.T) {
	tieredTest(t, 4, func(t *testing.T, r *tieredRig) {
		q := fetchQuery{inSession: true, order: all(4), at: map[int32]int64{0: 4}, wait: time.Minute}
		for ; q.at[1] < 4 || q.at[2] < 4 || q.at[3] < 4; q.epoch++ {
			if q.epoch > 100 {
				t.Fatalf("the offsets are %v", q.at)
			}
			r.append(0)
			req, began := q.request(), time.Now()
			req.MaxBytes = 100
			res := r.fetcher().Handle(t.Context(), r.call(), req).(*wire.FetchResponse)
			if time.Since(began) > 0 {
				t.Fatal("the fetch has waited")
			}
			q.session, q.order = res.SessionID, nil
			for p, row := range rows(res) {
				if offsets := r.offsetsIn(row); len(offsets) > 0 {
					q.at[p], q.order = q.at[p]+1, append(q.order, p)
				}
			}
			res.Release()
			clock.Sleep(t.Context(), r.clock, 10*time.Millisecond)
		}
	})
}

func (r *tieredRig) listOffsets(version int16, timestamps ...int64) []kmsg.ListOffsetsResponseTopicPartition {
	req := &kmsg.ListOffsetsRequest{Version: version, ReplicaID: -1, TimeoutMillis: 2000, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t"}}}
	for p, timestamp := range timestamps {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions,
			kmsg.ListOffsetsRequestTopicPartition{Partition: int32(p), CurrentLeaderEpoch: -1, Timestamp: timestamp, MaxNumOffsets: 10})
	}
	h := &ListOffsets{Images: r.images, Replicas: r.replicas, Remote: r.remote, Clock: r.clock}
	return h.Handle(r.Context(), r.call(), req).(wire.Message).Response.(*kmsg.ListOffsetsResponse).Topics[0].Partitions
}

// Without a reader of remote storage, the local log must not pass for the whole.
func TestRemoteRecordsAreUnavailableWithoutAReader(t *testing.T) {
	tieredTest(t, 2, func(t *testing.T, r *tieredRig) {
		r.remote = nil
		unavailable := kerr.KafkaStorageError.Code
		got, _ := r.timedFetch(fetchQuery{order: all(2), at: map[int32]int64{1: 4}}.request())
		if got[0].ErrorCode != unavailable || len(r.offsetsIn(got[1])) != 1 {
			t.Errorf("fetch: %+v", got)
		}
		for _, p := range slices.Concat(r.listOffsets(7, 1000, tsMax), r.listOffsets(0, tsLatest)) {
			if p.ErrorCode != unavailable {
				t.Errorf("lookup: %+v", p)
			}
		}
	})
}

func TestListOffsetsCoversBothTiers(t *testing.T) {
	tieredTest(t, 1, func(t *testing.T, r *tieredRig) {
		if err := r.replica(0).RaiseLogStart(5, 1); err != nil {
			t.Fatal(err)
		}
		for timestamp, want := range map[int64][3]int64{
			tsLatest: {5, 5, -1}, tsEarliest: {1, 4, -1}, tsEarliestLocal: {4, 5, -1}, tsLatestTiered: {3, 4, -1},
			tsEarliestPendingUpload: {4, 5, -1}, tsMax: {0, 4, 1000}, 999: {1, 4, 1000}, 1001: {-1, -1, -1},
		} {
			if p := r.listOffsets(11, timestamp)[0]; p.ErrorCode != 0 || [3]int64{p.Offset, int64(p.LeaderEpoch), p.Timestamp} != want {
				t.Errorf("%d: %+v, want offset, epoch and time %v", timestamp, p, want)
			}
		}
		for timestamp, want := range map[int64][]int64{tsLatest: {5, 4, 2, 1}, tsEarliest: {1}, 1000: {2, 1}, 999: {}} {
			if p := r.listOffsets(0, timestamp)[0]; !slices.Equal(p.OldStyleOffsets, want) {
				t.Errorf("v0, %d: %+v, want %v", timestamp, p, want)
			}
		}
		r.tier.SetLoaded(false)
		for _, timestamp := range []int64{tsLatestTiered, tsEarliestPendingUpload, tsMax, 999} {
			if p := r.listOffsets(11, timestamp)[0]; p.ErrorCode != kerr.ReplicaNotAvailable.Code || p.Offset != -1 {
				t.Errorf("%d without the metadata: %+v", timestamp, p)
			}
		}
	})
}

func TestRemoteLookupsShareOneTimeout(t *testing.T) {
	for version, want := range map[int16]time.Duration{9: 30 * time.Second, 10: 2 * time.Second} {
		tieredTest(t, 3, func(t *testing.T, r *tieredRig) {
			r.tier.OnGet(readertest.Hang)
			began := time.Now()
			got := r.listOffsets(version, 1, tsEarliest, tsMax)
			if took := time.Since(began); took != want || got[0].ErrorCode == 0 || got[1].ErrorCode != 0 || got[2].ErrorCode == 0 {
				t.Errorf("v%d: %+v after %v", version, got, took)
			}
			if version == 10 && got[0].ErrorCode != kerr.RequestTimedOut.Code {
				t.Errorf("%+v", got[0])
			}
		})
	}
}

func TestShareGroupReadsRemoteRecords(t *testing.T) {
	for _, reset := range []string{"earliest", "by_duration:P36500D"} {
		tieredTest(t, 1, func(t *testing.T, tiered *tieredRig) {
			r := shareRigOn(tiered.rig)
			r.publishElection(5)
			r.store.starts[0] = -1
			r.configure("share.auto.offset.reset", reset)
			a := r.member("a")
			r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
			tiered.tier.OnGet(func(context.Context, string) error { return store.ErrUnreachable })
			r.expect(a.fetch(1), "p0 1-1x1 [1]")
			for range 2 {
				r.expect(a.fetch(10), "KAFKA_STORAGE_ERROR")
			}
			tiered.tier.OnGet(nil)
			clock.Sleep(t.Context(), r.clock, 2*time.Second)
			r.expect(a.fetch(10), "p0 2-4x1 [2 3 4]")
			r.expectNotice(notice.ShareRecordsSkipped, false)
		})
	}
}

func TestDeadLetterCopiesARemoteRecord(t *testing.T) {
	tieredTest(t, 1, func(t *testing.T, tiered *tieredRig) {
		r := shareRigOn(tiered.rig)
		r.setShareVersion(2)
		r.addTopic("dlq.q", 201, "true")
		r.configure(queueNameKey, "dlq.q")
		r.configure(queueCopyKey, "true")
		r.configure("share.record.lock.duration.ms", "60000")
		r.publishElection(5)
		a := r.member("a")
		r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
		clock.Sleep(t.Context(), r.clock, 55*time.Second) // the cache is released
		r.expectError(a.acknowledge(0, 0, share.Reject), nil)
		r.expectLetters(1, "k=v t 0 0 g 1 "+rejectedText)
	})
}
