package clients

import (
	"sync"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/quota"
)

func newQuotas() *Quotas {
	w := quota.Window{Samples: 11, SampleMs: 1000}
	return New(clock.NewManual(time.Unix(1e9, 0)), w, w)
}

func perUser(kind quota.Kind, limit float64) *Config {
	c := new(Config)
	c.Limits[kind] = new(quota.Limits)
	c.Limits[kind].Set(quota.Level{User: quota.Default}, quota.Client{}, limit)
	return c
}

func TestUsageIsSharedAndSurvivesANewLimit(t *testing.T) {
	q, alice := newQuotas(), quota.Client{User: "alice"}
	q.Configure(perUser(quota.Produce, 1000))
	var wg sync.WaitGroup
	for _, id := range []string{"a", "b", "c", "d"} {
		wg.Go(func() {
			for range 100 {
				q.Account(quota.Produce, quota.Client{User: "alice", ID: id}).RecordBytes(25)
			}
		})
	}
	wg.Wait()
	q.Configure(perUser(quota.Produce, 500))
	if got := q.Account(quota.Produce, alice).RecordBytes(0); got != 10_000 {
		t.Errorf("throttled for %d ms, want 10000", got)
	}
	if got := q.Stats(quota.Produce); got != (Stats{Throttled: 1, ThrottleMs: 10_000, Groups: 1}) {
		t.Errorf("%+v", got)
	}
	q.Configure(new(Config))
	if q.Enforces(quota.Produce) || q.Account(quota.Produce, alice).RecordBytes(1e9) != 0 || q.Stats(quota.Produce).Groups != 0 {
		t.Error("a removed quota has an effect")
	}
}

func TestChargingDoesNotAllocate(t *testing.T) {
	q := newQuotas()
	q.Configure(perUser(quota.Fetch, 1000))
	if n := testing.AllocsPerRun(100, func() { q.Account(quota.Fetch, quota.Client{User: "alice"}).Admit(1, false) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkSharedQuota(b *testing.B) {
	w := quota.Window{Samples: 11, SampleMs: 1000}
	q := New(clock.System{}, w, w)
	q.Configure(perUser(quota.Produce, 1e12))
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			q.Account(quota.Produce, quota.Client{User: "alice", ID: "app"}).RecordBytes(1000)
		}
	})
}
