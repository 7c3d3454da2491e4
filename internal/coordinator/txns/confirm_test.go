package txns

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/coordinator/txn"
)

func TestOnlyTheCurrentCoordinatorRefusesACommit(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is := r.begun("id")
		later := txn.Identity{ProducerID: is.ProducerID, Epoch: is.Epoch + 5}
		commit := func(id string, as txn.Identity, want *kerr.Error) {
			r.Helper()
			if _, got := r.c.End(r.ctx, id, as, true, 2); got != want {
				r.Errorf("got %v, want %v", got, want)
			}
		}
		commit("id", later, kerr.ProducerFenced)

		r.c.o.CatchUpForClient = func(context.Context) error { return context.DeadlineExceeded }
		commit("id", later, kerr.CoordinatorNotAvailable)
		commit("other", r.begun("other"), nil) // a valid commit needs no controller

		r.c.o.CatchUpForClient = func(context.Context) error {
			r.c.LeadsNot(r.replica)
			return nil
		}
		commit("id", later, kerr.NotCoordinator)
	})
}
