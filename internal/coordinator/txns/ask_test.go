package txns

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/storage/checkpoint"
)

func TestAskFollowsACoordinatorThatMoves(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is := r.begun("a")
		r.down, r.coordinatorID = true, 2
		r.setImage(1, 2)
		if got := r.c.Ask(r.ctx, "a", is.ProducerID, is.Epoch, both, false); got[0] != kerr.NetworkException {
			r.Errorf("without a failover: %v", got)
		}
		r.coordinatorID = 1
		time.AfterFunc(moveTimeout/2, func() { r.setImage(1, 2) })
		if got := r.c.Ask(r.ctx, "a", is.ProducerID, is.Epoch, both, false); got[0] != nil || got[1] != nil {
			r.Errorf("with a failover: %v", got)
		}
	})
}

func TestAskReportsAStallBeforeTheClientTimesOut(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is := r.begun("a")
		r.lead(1, 2) // the follower never fetches
		added := []checkpoint.TopicPartition{{Topic: "other"}}
		began := time.Now()
		got := r.c.Ask(r.ctx, "a", is.ProducerID, is.Epoch, added, true)[0]
		if waited := time.Since(began); got != kerr.RequestTimedOut || waited >= r.c.o.Timeout {
			r.Errorf("got %v after %v, with a request timeout of %v", got, waited, r.c.o.Timeout)
		}
	})
}

func TestAskReportsAStallOfAnotherBroker(t *testing.T) {
	inRig(t, func(r *rig) {
		gate := make(chan struct{})
		r.down, r.gate, r.coordinatorID = true, gate, 2
		r.setImage(1, 2)
		time.AfterFunc(r.c.getCommitTimeout(), func() { close(gate) })
		if got := r.c.Ask(r.ctx, "a", 7, 0, both, true)[0]; got != kerr.RequestTimedOut {
			r.Errorf("got %v", got)
		}
	})
}

func TestAskDoesNotReportAMissingCoordinatorAsAStall(t *testing.T) {
	inRig(t, func(r *rig) {
		r.coordinatorID = -1
		r.setImage(1, 2)
		if got := r.c.Ask(r.ctx, "a", 7, 0, both, true)[0]; got != kerr.CoordinatorNotAvailable {
			r.Errorf("got %v", got)
		}
	})
}
