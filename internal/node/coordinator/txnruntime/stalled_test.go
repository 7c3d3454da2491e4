package txnruntime

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/coordinator/txn"
	"weir/internal/node/replication/isr"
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

// admitFollower changes the ISR without a new election. The follower never fetches, so nothing is committed with it.
func (r *rig) admitFollower(isInSync bool) {
	a := isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: r.epoch, PartitionEpoch: r.epoch + 2}
	if isInSync {
		a.ISR, a.PartitionEpoch = a.Replicas, r.epoch+1
	}
	r.replica.Lead(a, time.Now())
	synctest.Wait()
}

func TestInitOutwaitsItsTransactionTimeout(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		r.admitFollower(true)
		time.AfterFunc(time.Second, func() { r.admitFollower(false) })
		if is, err := r.c.Init(r.ctx, "a", 1, txn.NoIdentity()); err != nil || is.Epoch != 0 {
			t.Errorf("got %+v, %v", is, err)
		}
		time.Sleep(time.Second)
	})
}

func TestRepeatedInitTakesOneEpochWhileItsCommitIsSlow(t *testing.T) {
	for known := range int16(2) { // the number of earlier producers
		inRig(t, func(r *rig) {
			r.lead(1)
			for range known {
				if _, err := r.init("a", txn.NoIdentity()); err != nil {
					t.Fatal(err)
				}
			}
			r.admitFollower(true)
			for range 3 {
				if _, err := r.init("a", txn.NoIdentity()); err != kerr.CoordinatorNotAvailable {
					t.Fatalf("without a commit: %v", err)
				}
			}
			r.admitFollower(false)
			if is, err := r.init("a", txn.NoIdentity()); err != nil || is.Epoch != known+1 {
				t.Errorf("after %d producers and three attempts, the next one gets %+v, %v", known, is, err)
			}
		})
	}
}
