package share

import (
	"math"
	"slices"
	"testing"

	"weir/internal/node/coordinator/sharestate"
)

var unlimited = Limits{LockMs: 30_000, Locks: 1}

func takeOne(p *Partition) []Acquired { return take(p, Claim{Member: "a", Records: 1}, 1, unlimited) }

func TestReleasedRecordReturnsAfterGrowingPauses(t *testing.T) {
	p := loaded(t, 0)
	for i, pauseMs := range []int64{0, 500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000, 30_000, 30_000, 30_000} {
		if got, want := takeOne(p), []Acquired{{0, 0, int16(i + 1)}}; !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		mustAck(t, p, 0, 0, unlimited, Release)
		if pauseMs == 0 {
			continue
		}
		p.Expire(unlimited, pauseMs-1)
		if got := takeOne(p); got != nil || p.Expiry() != pauseMs {
			t.Fatalf("a pause of %d ms ends at %d, and %v is delivered in it", pauseMs, p.Expiry(), got)
		}
		if expired := p.Expire(unlimited, pauseMs); expired != 0 || p.NeedsWrite() {
			t.Fatal("the end of a pause counts as an expired lock")
		}
	}
	if got := p.TakeExhausted(); got.Records != 0 {
		t.Errorf("%+v was given up", got)
	}
}

func TestExpiredLockIsFollowedByNoPause(t *testing.T) {
	p := loaded(t, 0, sharestate.Batch{Count: 9})
	takeOne(p)
	p.Expire(unlimited, unlimited.LockMs)
	p.BeginWrite()
	p.ConfirmWrite()
	if got, want := takeOne(p), []Acquired{{0, 0, 11}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPausedRecordHoldsUpNoOther(t *testing.T) {
	p, l := loaded(t, 0, sharestate.Batch{Last: 1, Count: 9}), Limits{LockMs: 30_000, Locks: 10}
	for _, want := range []Acquired{{0, 0, 10}, {1, 1, 10}, {2, 9, 1}} {
		if got := take(p, Claim{Member: "a", Records: 10}, 1, l); !slices.Equal(got, []Acquired{want}) {
			t.Fatalf("got %v, want %v", got, want)
		}
		mustAck(t, p, want.First, want.Last, l, Release)
	}
}

// The coordinator keeps the state with the higher count, so an acceptance must never have a lower one than is stored.
func TestDeliveryCountStopsBeforeItOverflows(t *testing.T) {
	counts := map[int16]int16{maxCount - 1: maxCount, maxCount: maxCount, math.MaxInt16: math.MaxInt16}
	for stored, want := range counts {
		p := loaded(t, 0, sharestate.Batch{Count: stored})
		c := Claim{Member: "a", Acquired: takeOne(p)}
		p.Suspend(&c)
		p.Withdraw(&c)
		takeOne(p)
		u := mustAck(t, p, 0, 0, unlimited, Release)
		if !slices.Equal(u.Batches, []sharestate.Batch{{Count: want}}) || p.Expiry() != maxPauseMs {
			t.Errorf("after %d deliveries, %+v is stored, with a pause until %d", stored, u.Batches, p.Expiry())
		}
	}
}

func TestOnlyARecordThatKeepsFailingWithoutALimitIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		stored []sharestate.Batch
		limits Limits
		want   Failing
	}{
		"five failures":       {[]sharestate.Batch{{Count: 5}}, unlimited, Failing{0, 5}},
		"four failures":       {[]sharestate.Batch{{Count: 4}}, unlimited, Failing{}},
		"a limit will end it": {[]sharestate.Batch{{Count: 5}}, Limits{Deliveries: 10}, Failing{}},
		"another comes first": {[]sharestate.Batch{{First: 1, Last: 1, Count: 5}}, unlimited, Failing{}},
	} {
		p := loaded(t, 0, c.stored...)
		if got := p.FindFailing(c.limits); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
		takeOne(p)
		if got := p.FindFailing(c.limits); (got.Count > 0) != (c.want.Count > 0) {
			t.Errorf("%s: got %+v during the next delivery", name, got)
		}
	}
}
