package txnruntime

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/coordinator/txn"
	"weir/internal/node/storage/checkpoint"
)

// stranger is a producer that no coordinator knows.
var stranger = txn.Identity{ProducerID: 7}

// ask is Ask where it must not stall.
func (r *rig) ask(c *Coordinator, id string, is txn.Identity, ps []checkpoint.TopicPartition, add bool) []*kerr.Error {
	r.Helper()
	rows, err := c.Ask(r.ctx, id, is.ProducerID, is.Epoch, ps, add)
	if err != nil {
		r.Error(err)
		return all(ps, kerr.UnknownServerError)
	}
	return rows
}

func TestAskFollowsACoordinatorThatMoves(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is := r.begun("a")
		r.down, r.coordinatorID = true, 2
		r.setImage(1, 2)
		if got := r.ask(r.c, "a", is, both, false); got[0] != kerr.NetworkException {
			r.Errorf("without a failover: %v", got)
		}
		r.coordinatorID = 1
		time.AfterFunc(moveTimeout/2, func() { r.setImage(1, 2) })
		if got := r.ask(r.c, "a", is, both, false); got[0] != nil || got[1] != nil {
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
		_, got := r.c.Ask(r.ctx, "a", is.ProducerID, is.Epoch, added, true)
		if waited := time.Since(began); !errors.Is(got, ErrStalled) || waited >= r.c.o.Timeout {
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
		if _, got := r.c.Ask(r.ctx, "a", 7, 0, both, true); !errors.Is(got, ErrStalled) {
			r.Errorf("got %v", got)
		}
	})
}

func TestAskDoesNotReportAMissingCoordinatorAsAStall(t *testing.T) {
	inRig(t, func(r *rig) {
		r.coordinatorID = -1
		r.setImage(1, 2)
		if got := r.ask(r.c, "a", stranger, both, true)[0]; got != kerr.CoordinatorNotAvailable {
			r.Errorf("got %v", got)
		}
	})
}
