package txns

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/coordinator/txn"
	"weir/internal/replication/isr"
)

func TestTransactionDoesNotTimeOutWhileItsRecordAwaitsAFollower(t *testing.T) {
	for wait, want := range map[time.Duration]string{0: "Ongoing", 11 * time.Second: "CompleteAbort"} {
		inRig(t, func(r *rig) {
			r.lead(1)
			is, err := r.init("a", txn.NoIdentity())
			if err != nil {
				t.Fatal(err)
			}
			setISR := func(partitionEpoch int32, members ...int32) {
				a := isr.Assignment{Replicas: []int32{1, 2}, ISR: members, LeaderEpoch: r.epoch}
				a.PartitionEpoch = partitionEpoch
				r.replica.Lead(a, time.Now())
				synctest.Wait()
			}
			setISR(r.epoch+1, 1, 2)
			go r.c.Add(r.ctx, "a", is.ProducerID, is.Epoch, both, 2) // it times out
			time.Sleep(75 * time.Second)
			setISR(r.epoch+2, 1)
			time.Sleep(wait)
			if got := r.status("a"); got != want {
				t.Errorf("%v after the stall, the transaction is %s, want %s", wait, got, want)
			}
		})
	}
}

func TestStalledRequestFailsBeforeTheClientTimesOut(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is := r.begun("a")
		r.lead(1, 2)
		began := time.Now()
		_, err := r.c.End(r.ctx, "a", is, true, 2)
		if waited := time.Since(began); err != kerr.CoordinatorNotAvailable || waited >= r.c.o.Timeout {
			t.Errorf("got %v after %v, with a request timeout of %v", err, waited, r.c.o.Timeout)
		}
	})
}
