package api

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// appendLayout appends to partition 0 a batch of one offset for each letter: e is empty, r has a small record, and R a
// large one. A bar begins a new segment. It returns the offsets that a consumer must get.
func (r *rig) appendLayout(layout string) (visible []int64) {
	r.Helper()
	log := r.replica(0).Log()
	epoch := r.replica(0).Status().LeaderEpoch
	for _, letter := range layout {
		if letter == '|' {
			if err := log.Roll(); err != nil {
				r.Fatal(err)
			}
			continue
		}
		o := batch.NewOptions()
		o.BaseOffset, o.LeaderEpoch = log.LogEnd(), epoch
		raw := batch.AppendEmpty(nil, o.BaseOffset, 1, epoch)
		if size, ok := map[rune]int{'r': 1, 'R': 40 << 10}[letter]; ok {
			b := batch.NewBuilder(o)
			b.Append(1000, nil, make([]byte, size), nil)
			raw = b.Build()
			visible = append(visible, o.BaseOffset)
		}
		how := storage.Append{LeaderEpoch: epoch, Origin: producer.OriginReplication, TxnVersion: -1}
		if _, err := log.Append(raw, how); err != nil {
			r.Fatal(err)
		}
	}
	r.replica(0).NoteAppended()
	if strings.HasSuffix(strings.TrimRight(layout, "|"), "e") {
		visible = append(visible, log.LogEnd()-1)
	}
	return visible
}

// wantConsumed reads partition 0 to its end, with limits that cut it in many places. Every response must advance.
func (r *rig) wantConsumed(version int16, from int64, want []int64) {
	r.Helper()
	for _, maxBytes := range []int32{150, 1 << 20, 1, 61, 70, 122, 200, 300, 41 << 10, 90 << 10} {
		var got []int64
		for next := from; next < r.replica(0).Log().LogEnd(); next = got[len(got)-1] + 1 {
			req := fetchQuery{order: all(1), at: map[int32]int64{0: next}}.request()
			req.Version, req.Topics[0].Topic = version, "t"
			req.IsolationLevel = int8(maxBytes % 2)
			req.Topics[0].Partitions[0].PartitionMaxBytes = maxBytes
			res, _ := r.timedFetch(req)
			offsets := r.offsetsIn(res[0])
			if len(offsets) == 0 {
				r.Fatalf("v%d, %d bytes: no batch at offset %d: %+v", version, maxBytes, next, res[0])
			}
			got = append(got, offsets...)
		}
		if !slices.Equal(got, want) {
			r.Errorf("v%d, %d bytes: got offsets %v, want %v", version, maxBytes, got, want)
		}
	}
}

func TestConsumerGetsAnEmptyBatchOnlyAtTheEnd(t *testing.T) {
	for _, layout := range []string{"reer", "eeeR", "re|e|ee|er", "ReeRRerereRer", "reee", "re|ee|", "e"} {
		t.Run(layout, func(t *testing.T) {
			tieredTest(t, 1, func(_ *testing.T, r *tieredRig) {
				from := r.replica(0).Log().LogEnd()
				want := r.appendLayout(layout)
				r.wantConsumed(10, from, want) // just appended, and so not verified
				time.Sleep(time.Minute)
				r.wantConsumed(10, from, want)
				if !strings.HasSuffix(layout, "|") {
					r.appendLayout("|")
				}
				r.tier.Offload(r.replica(0))
				r.wantConsumed(10, from, want)
			})
		})
	}
}

func TestEveryFetchVersionPassesEmptyBatches(t *testing.T) {
	r := newRig(t, 1, 1)
	want := r.appendLayout("ee|ereer")
	for version := range int16(19) {
		if version == 11 {
			r.replica(0).Follow(2, 6, 6)
		}
		r.wantConsumed(version, 0, want)
	}
}

func TestCopiesOfALogGetEmptyBatches(t *testing.T) {
	for name, identify := range map[string]func(*Call, *kmsg.FetchRequest){
		"a follower":   func(_ *Call, req *kmsg.FetchRequest) { req.ReplicaID = 2 },
		"a comparison": func(_ *Call, req *kmsg.FetchRequest) { req.ReplicaID = debuggingReplica },
		"a mirror":     func(c *Call, _ *kmsg.FetchRequest) { c.Conn.SetSoftware(network.Software{Name: "weir"}) },
	} {
		r := newRig(t, 1, 1)
		r.appendLayout("ereer")
		c, req := r.call(), fetchQuery{order: all(1)}.request()
		identify(c, req)
		res := r.fetcher().Handle(t.Context(), c, req).(*wire.FetchResponse)
		if got := r.offsetsIn(rows(res)[0]); len(got) != 5 {
			t.Errorf("%s got only offsets %v", name, got)
		}
		res.Release()
	}
}

func TestDistantEmptyBatchesCostNoCopyAndNoWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 130 << 10
		r := newRig(t, 1, 1)
		want := r.appendLayout("ReeReeRR")[:3]
		time.Sleep(time.Minute)
		req := fetchQuery{order: all(1), wait: time.Minute, minBytes: limit}.request()
		req.Topics[0].Partitions[0].PartitionMaxBytes = limit
		res, took := r.timedFetch(req)
		if got := r.offsetsIn(res[0]); !slices.Equal(got, want) || took > 0 {
			t.Errorf("got offsets %v after %v, want %v at once", got, took, want)
		}
		for _, region := range res[0].Regions {
			if _, copied := region.File.File().(vfs.MemoryFile); copied {
				t.Errorf("%d bytes were copied", region.N)
			}
		}
	})
}

func TestFetchDoesNotWaitWithCopiedBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1)
		want := r.appendLayout("rerer")
		res, took := r.timedFetch(fetchQuery{order: all(1), wait: time.Minute, minBytes: 1 << 20}.request())
		if got := r.offsetsIn(res[0]); !slices.Equal(got, want) || took > 0 {
			t.Errorf("got offsets %v after %v, want %v at once", got, took, want)
		}
	})
}

func TestOnlyKafkaGoWaitsBeforeAFinalEmptyBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1)
		r.appendLayout("re|e|")
		req := fetchQuery{order: all(1), at: map[int32]int64{0: 1}, wait: time.Second}.request()
		req.Version, req.Topics[0].Topic = 10, "t"
		req.MaxBytes = req.Topics[0].Partitions[0].PartitionMaxBytes
		if res, took := r.timedFetch(req); len(r.offsetsIn(res[0])) > 0 || took != time.Second {
			t.Errorf("kafka-go got %+v after %v, want nothing after its whole wait", res[0], took)
		}

		java := *req
		java.SessionEpoch = sessionEpochNew
		if res, _ := r.timedFetch(&java); !slices.Equal(r.offsetsIn(res[0]), []int64{2}) {
			t.Errorf("a client with a session got %+v, want the last batch", res[0])
		}

		want := r.appendLayout("r")
		if res, _ := r.timedFetch(req); !slices.Equal(r.offsetsIn(res[0]), want) {
			t.Errorf("kafka-go got %+v, want offsets %v", res[0], want)
		}
	})
}

func TestResponsesInFlightShareNoCopy(t *testing.T) {
	r := newRig(t, 1, 1)
	want := r.appendLayout(strings.Repeat("er", 2500))
	f := r.fetcher()
	fetchFrom := func(offset int64) *wire.FetchResponse {
		req := fetchQuery{order: all(1), at: map[int32]int64{0: offset}}.request()
		return f.Handle(t.Context(), r.call(), req).(*wire.FetchResponse)
	}
	fetchFrom(2).Release()
	res := fetchFrom(0)
	defer res.Release()
	fetchFrom(4).Release()
	if got := r.offsetsIn(rows(res)[0]); !slices.Equal(got, want) {
		t.Errorf("got offsets %v, want every odd one", got)
	}
}

func TestSkippingEmptyBatchesIsNoDivergence(t *testing.T) {
	tieredTest(t, 1, func(t *testing.T, r *tieredRig) {
		r.appendLayout("e")
		next := isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 6, PartitionEpoch: 6}
		r.replica(0).Lead(next, r.clock.Now())
		want := r.appendLayout("e|r")
		req := fetchQuery{order: all(1), at: map[int32]int64{0: 5}}.request()
		req.Topics[0].Partitions[0].LastFetchedEpoch = 5
		if res, _ := r.timedFetch(req); !slices.Equal(r.offsetsIn(res[0]), want) {
			t.Errorf("got %+v, want offsets %v", res[0], want)
		}
	})
}

func TestShareGroupGetsNoEmptyBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := shareRigOn(newRig(t, 1, 1))
		r.appendLayout("reer")
		r.expect(r.member("a").fetch(10, 0), "p0 0-0x1 3-3x1 [0 3]")
	})
}
