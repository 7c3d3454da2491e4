package txnruntime

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/node/replication/isr"
)

// The state at the high watermark may be outdated: a marker sent from it could end the producer's next transaction.
func TestCoordinatorBelowMinISRDescribesButDoesNotAct(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is := r.begun("a")
		cfg := *r.replica.Log().Config()
		cfg.MinInsyncReplicas = 2
		r.replica.SetConfig(&cfg)
		r.lead(1, 2)
		go func() {
			if _, err := r.c.End(r.ctx, "a", is, true, 2); err != nil {
				t.Errorf("commit: %v", err)
			}
		}()
		synctest.Wait()
		r.replica.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: r.epoch, BrokerEpoch: -1, Offset: r.replica.Log().LogEnd(), Now: time.Now()})
		synctest.Wait()
		if got := r.written(); len(got) != 2 {
			t.Fatalf("markers: %q", got)
		}

		r.crash() // CompleteCommit is appended but not replicated
		time.Sleep(time.Hour)
		if status, markers := r.status("a"), r.written(); status != "PrepareCommit" || len(markers) > 0 {
			t.Errorf("status %s, markers %q", status, markers)
		}
	})
}
