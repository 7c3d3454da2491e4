package cleaner

import (
	"math"
	"testing"
	"time"

	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// leader is a replica whose slowest follower is at an offset.
type leader struct{ fetched int64 }

func (*leader) AnnounceLogStart() {}
func (*leader) Follows() bool     { return false }
func (l *leader) Fetched() int64  { return l.fetched }

func TestTombstonesAndMarkersWaitForFollowers(t *testing.T) {
	e := newEnv(t, nil)
	replica := &leader{fetched: 2}
	e.log.SetReplica(replica)
	e.puts("a=1")
	e.produce(spec{recs: []kv{{"t", "aborted"}}, id: 8, txn: true})
	e.puts("a=")
	e.marker(8, 0, true)
	e.produce(spec{recs: []kv{{"u", "1"}}, id: 8, seq: 1})
	again := func() {
		e.puts("b=1")
		e.roll()
		e.clean()
		e.clock.Advance(time.Minute)
	}
	for range 4 {
		again()
	}
	e.expect("2-2(horizon+10000)[2:a=null] 3-3(control,horizon+70000)[3:abort] 4-4[4:u=1] 8-8[8:b=1]")
	replica.fetched = math.MaxInt64
	again()
	e.expect("4-4[4:u=1] 9-9[9:b=1]")
}

func TestEpochChangesKeepTheirOffsets(t *testing.T) {
	e := newEnv(t, nil)
	for _, epoch := range []int32{1, 1, 1, 2, 2, 2, 2} {
		raw := build(spec{recs: []kv{{"k", "v"}}}, start.UnixMilli())
		if _, err := e.log.Append(raw, storage.Append{Assign: true, LeaderEpoch: epoch, Origin: producer.OriginReplication, TxnVersion: -1}); err != nil {
			t.Fatal(err)
		}
	}
	e.roll()
	e.clean()
	e.expect("2-2[] 3-3[] 6-6[6:k=v]")
}

func TestUncommittedMarkerRemovesNothingAfterARestart(t *testing.T) {
	e := newEnv(t, nil)
	e.produce(spec{recs: []kv{{"t", "open"}}, id: 8, txn: true})
	e.puts("a=1")
	e.roll()
	e.marker(8, 0, true)
	if err := e.log.Close(); err != nil {
		t.Fatal(err)
	}
	e.point = 3
	e.open(true)
	e.log.SetHighWatermark(2)
	if e.cleaner.Step(t.Context()) {
		t.Fatalf("compacted to %s", e.dump())
	}
	e.log.SetHighWatermark(3)
	e.clean()
	e.expect("0-0[] 1-1[1:a=1] 2-2(control)[2:abort]")
}
