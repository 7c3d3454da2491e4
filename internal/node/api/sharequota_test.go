package api

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/node/quota"
	"weir/internal/node/share"
)

// Three members share a quota, obey their throttle times and accept every record.
func TestShareGroupUnderAQuotaRepeatsNoWork(t *testing.T) {
	const batches = 300
	for name, batchesPerSecond := range map[string]float64{"many batches in a window": 2, "a batch exceeds a window": 0.02} {
		t.Run(name, func(t *testing.T) {
			shareTest(t, 1, batches, func(r *shareRig, a, b *shareMember) {
				limit := batchesPerSecond * float64(len(records1()))
				r.quotas = quotaForAll(r.clock, quota.Fetch, limit)
				const duration = 100 * time.Second
				end := time.Now().Add(duration * time.Duration(max(1, 0.2/batchesPerSecond)))
				allowed := limit * time.Until(end).Seconds()
				var mu sync.Mutex
				var members sync.WaitGroup
				var received float64
				for _, m := range []*shareMember{a, b, r.member("c")} {
					members.Go(func() {
						for time.Now().Before(end) {
							n := m.work()
							mu.Lock()
							received += float64(n)
							mu.Unlock()
						}
					})
				}
				members.Wait()
				// Responses are charged for more than their records, and each member may begin with a window or a batch.
				if burst := 3 * max(11*limit, float64(len(records1()))); received > allowed+burst || received < allowed/3 {
					r.Errorf("%.0f bytes of records at a quota of %.0f in all", received, allowed)
				}
			})
		})
	}
}

// work fetches, waits for the throttle time and accepts the records. It returns their size.
func (m *shareMember) work() (size int) {
	res := m.fetch(100, 0)
	if res.ThrottleMillis > maxShareThrottleMs {
		m.r.Errorf("%s is throttled for %d ms", m.id, res.ThrottleMillis)
	}
	time.Sleep(time.Duration(res.ThrottleMillis) * time.Millisecond)
	for _, t := range res.Topics {
		for _, got := range t.Partitions[0].AcquiredRecords {
			if err := m.acknowledge(got.FirstOffset, got.LastOffset, share.Accept); err != nil || got.DeliveryCount != 1 {
				m.r.Errorf("%s accepts %+v: %v", m.id, got, err)
			}
		}
		size += len(t.Partitions[0].Records)
	}
	return size
}

func TestThrottledShareFetchStillAcknowledgesAndStartsTheGroup(t *testing.T) {
	shareTest(t, 2, 1, func(r *shareRig, a, _ *shareMember) {
		r.quotas = quotaForAll(r.clock, quota.Fetch, 1)
		r.store.starts[1] = -1
		r.configure("share.auto.offset.reset", "latest")
		r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
		res := a.fetch(1, 1)
		if r.expect(res, ""); res.ThrottleMillis != maxShareThrottleMs {
			r.Errorf("throttled for %d ms", res.ThrottleMillis)
		}
		r.expectError(a.acknowledge(0, 0, share.Accept), nil)
		synctest.Wait()
		r.append(1)
		time.Sleep(time.Hour)
		r.expect(a.fetch(1), "p1 1-1x1 [1]")
	})
}
