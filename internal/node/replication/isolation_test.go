package replication

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/partition"
)

func TestIsolationFreesOtherDirectoriesFromAStuckFetcher(t *testing.T) {
	var hangs atomic.Bool
	var stuck atomic.Int32
	slowDown := func(e *env) {
		e.o.Pace.FollowerDelay = func(r *partition.Replica) {
			if r.ID() != 0 || !hangs.Load() {
				return
			}
			stuck.Add(1)
			for hangs.Load() {
				time.Sleep(time.Second) // virtual
			}
		}
	}
	followAfter(t, slowDown, func(t *testing.T, e *env, l *fakeLeader) {
		defer hangs.Store(false)
		l.lead(3)
		e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1), part(t1, 1, 2, 3, dirB, 2, 1))
		synctest.Wait()
		type outcome struct {
			endInA, endInB int64
			connections    int
		}
		produceAndExpect := func(when string, want outcome) {
			t.Helper()
			l.produce(t, "v")
			time.Sleep(5 * time.Second) // virtual
			synctest.Wait()
			got := outcome{e.get(t1, 0).Log().LogEnd(), e.get(t1, 1).Log().LogEnd(), len(l.listClients())}
			if got != want {
				t.Errorf("%s: got %+v, want %+v", when, got, want)
			}
		}
		produceAndExpect("with healthy disks", outcome{1, 1, 1})
		hangs.Store(true)
		produceAndExpect("before the isolation", outcome{1, 1, 1})
		e.Isolate([]uuid.UUID{dirA})
		produceAndExpect("during the isolation", outcome{1, 3, 2}) // one is of the stuck fetcher
		hangs.Store(false)
		produceAndExpect("after the disk's recovery", outcome{4, 4, 2})
		e.Isolate(nil)
		produceAndExpect("after the isolation", outcome{5, 5, 1})
		if n := stuck.Load(); n != 1 {
			t.Errorf("%d fetchers were writing to one log, want 1", n)
		}
	})
}
