package txns

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/coordinator/txn"
)

// holdEnding commits a transaction whose marker for node 2 stays in flight until r.gate is closed.
func (r *rig) holdEnding(id string) txn.Identity {
	r.Helper()
	r.gate = make(chan struct{})
	next, err := r.c.End(r.ctx, id, r.begun(id), true, 2)
	if err != nil {
		r.Fatal(err)
	}
	synctest.Wait()
	return next
}

// expectAdd checks the result of an Add, and how long it waits on the bubble's clock.
func (r *rig) expectAdd(id string, is txn.Identity, want *kerr.Error, wait time.Duration) {
	r.Helper()
	start := time.Now()
	got := r.c.Add(r.ctx, id, is.ProducerID, is.Epoch, both, 2)
	if got != want || time.Since(start) != wait {
		r.Errorf("got %v after %v, want %v after %v", got, time.Since(start), want, wait)
	}
}

func TestTheNextTransactionBeginsWithTheLastMarker(t *testing.T) {
	for epochsBehind, want := range []*kerr.Error{nil, kerr.ProducerFenced} {
		inRig(t, func(r *rig) {
			r.lead(1)
			next := r.holdEnding("a")
			next.Epoch -= int16(epochsBehind)
			time.AfterFunc(maxEndingWait/2, func() { close(r.gate) })
			r.expectAdd("a", next, want, maxEndingWait/2)
			r.expectAdd("a", next, want, 0)
		})
	}
}

func TestAStuckTransactionIsWaitedForOnce(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		next := r.holdEnding("a")
		defer close(r.gate)
		r.expectAdd("b", r.begun("b"), nil, 0)
		r.expectAdd("a", next, kerr.ConcurrentTransactions, maxEndingWait)
		r.expectAdd("a", next, kerr.ConcurrentTransactions, 0)
	})
}

func TestTheWaitEndsWhenTheCoordinatorMoves(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		next := r.holdEnding("a")
		defer close(r.gate)
		time.AfterFunc(maxEndingWait/2, func() { r.c.LeadsNot(r.replica) })
		r.expectAdd("a", next, kerr.NotCoordinator, maxEndingWait/2)
	})
}

func TestAMarkerDoesNotOvertakeThatOfAnEarlierLoad(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		r.holdEnding("a")
		r.reload()
		synctest.Wait()
		if r.asked != 1 {
			r.Errorf("%d markers are in flight", r.asked)
		}
		close(r.gate)
		synctest.Wait()
		if got := r.status("a"); got != "CompleteCommit" {
			r.Error(got)
		}
	})
}
