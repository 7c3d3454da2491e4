package api

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/replication/isr"
	"weir/internal/node/share"
	"weir/internal/node/share/delivery"
)

// lead makes this broker the only replica of partition 0 in a leader epoch. The rig begins in epoch 4.
func (r *shareRig) lead(epoch int32) {
	r.replica(0).Lead(isr.Assignment{Replicas: []int32{1}, ISR: []int32{1}, LeaderEpoch: epoch, PartitionEpoch: epoch}, r.clock.Now())
	r.publishElection(epoch)
	synctest.Wait()
}

func TestShareLocksSurviveNewEpochsOfTheSameLeader(t *testing.T) {
	shareTest(t, 1, 3, func(r *shareRig, a, b *shareMember) {
		r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
		r.lead(5)
		r.expect(b.fetch(3, 0), "p0 2-2x1 [2]")
		r.lead(6)
		r.expectError(a.acknowledge(0, 1, share.Accept), nil)
		r.expect(a.fetch(3), "")
		if last := r.store.updates[len(r.store.updates)-1]; last.StartOffset != 2 || last.LeaderEpoch != 6 {
			r.Errorf("the last update is %+v", last)
		}
	})
}

func TestShareLocksEndIfAnotherBrokerMayHaveLed(t *testing.T) {
	for _, seen := range []bool{true, false} {
		shareTest(t, 1, 3, func(r *shareRig, a, _ *shareMember) {
			r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
			if seen {
				r.replica(0).Follow(2, 5, 5)
			}
			r.store.change(func() { r.store.starts[0] = 1 })
			r.lead(6)
			r.expectError(a.acknowledge(0, 1, share.Accept), kerr.InvalidRecordState)
			r.expect(a.fetch(3), "p0 1-2x1 [1 2]")
		})
	}
}

func TestDeposedShareLeaderDeliversNothing(t *testing.T) {
	shortest := delivery.MaxConfirmationAge + time.Millisecond
	for _, pause := range []time.Duration{shortest, 2 * time.Second, time.Minute} {
		shareTest(t, 1, 2, func(r *shareRig, a, _ *shareMember) {
			r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
			r.expectError(a.acknowledge(0, 1, share.Release), nil)
			time.Sleep(pause)
			r.store.change(func() { r.store.successor = 5 })
			r.expect(a.fetch(2), "")
			r.expect(a.fetch(2), "")
		})
	}
}

func TestBusySharePartitionWritesOnlyAcknowledgements(t *testing.T) {
	shareTest(t, 1, 10, func(r *shareRig, a, _ *shareMember) {
		for offset := range int64(10) {
			a.fetch(1, 0)
			time.Sleep(time.Second)
			r.expectError(a.acknowledge(offset, offset, share.Accept), nil)
		}
		if n := len(r.store.updates); n != 11 {
			r.Errorf("%d writes for the first fetch and 10 acknowledgements", n)
		}
	})
}

func TestShareFetchWaitsForASlowStore(t *testing.T) {
	shareTest(t, 1, 1, func(r *shareRig, a, b *shareMember) {
		held := make(chan struct{})
		r.store.held = held
		time.AfterFunc(5*time.Second, func() { close(held) })
		r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
		time.Sleep(28 * time.Second) // the lock began with the response
		r.expect(b.fetch(1, 0), "")
		r.expectError(a.acknowledge(0, 0, share.Accept), nil)
	})
}

func TestShortShareLocksMakeProgressWithASlowStore(t *testing.T) {
	shareTest(t, 1, 1, func(r *shareRig, a, _ *shareMember) {
		r.configure("share.record.lock.duration.ms", "15000")
		r.store.latency = 4 * time.Second
		r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
		r.expectError(a.acknowledge(0, 0, share.Accept), nil)
	})
}

// A client that gives up closes its connection, which releases all records that it is working on.
func TestShareFetchWithLongLocksEndsBeforeItsClientGivesUp(t *testing.T) {
	const clientTimeout = 10 * time.Second // of franz-go, beyond the fetch's wait time
	shareTest(t, 1, 2, func(r *shareRig, a, _ *shareMember) {
		r.configure("share.record.lock.duration.ms", "60000")
		r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
		time.Sleep(2 * time.Second)
		r.store.change(func() { r.store.failure = kerr.CoordinatorNotAvailable })
		began := time.Now()
		if r.expect(a.fetch(1), ""); time.Since(began) >= clientTimeout {
			r.Errorf("the fetch took %v", time.Since(began))
		}
		r.store.change(func() { r.store.failure = nil })
		time.Sleep(2 * time.Second)
		r.expectError(a.acknowledge(0, 0, share.Accept), nil)
		r.expect(a.fetch(1), "p0 1-1x1 [1]")
	})
}

func TestUnconfirmedShareDeliveryIsNotCounted(t *testing.T) {
	for name, fault := range map[string]func(*shareStore){
		"failing": func(s *shareStore) { s.failure = kerr.CoordinatorNotAvailable },
		"silent":  func(s *shareStore) { s.held = make(chan struct{}) },
	} {
		t.Run(name, func(t *testing.T) {
			shareTest(t, 1, 3, func(r *shareRig, a, b *shareMember) {
				r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
				time.Sleep(500 * time.Millisecond)
				r.store.change(func() { fault(r.store) })
				r.expect(a.fetch(1), "")
				began := time.Now()
				if r.expect(a.fetch(1), ""); time.Since(began) != time.Second {
					r.Errorf("the next fetch took %v, not its wait time", time.Since(began))
				}
				r.store.change(func() {
					if r.store.failure = nil; r.store.held != nil {
						close(r.store.held)
					}
				})
				time.Sleep(time.Second)
				r.expect(b.fetch(5, 0), "p0 1-2x1 [1 2]")
			})
		})
	}
}

func TestOffsetResetReachesAnOpenShareSession(t *testing.T) {
	reset := func(r *shareRig) { r.store.change(func() { r.store.epoch, r.store.starts[0] = r.store.epoch+1, 0 }) }
	shareTest(t, 1, 2, func(r *shareRig, a, _ *shareMember) {
		r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
		r.expectError(a.acknowledge(0, 1, share.Accept), nil)
		reset(r)
		time.Sleep(5001 * time.Millisecond) // a heartbeat interval
		r.expect(a.fetch(2), "p0 0-1x1 [0 1]")
		r.expectError(a.acknowledge(0, 1, share.Accept), nil)

		reset(r)
		time.Sleep(time.Second)
		r.append(0)
		r.expect(a.fetch(3), "") // not the new record from the old position
		r.expect(a.fetch(3), "p0 0-2x1 [0 1 2]")
	})
}

func TestShareLocksDoNotRunWhileAnotherPartitionIsConfirmed(t *testing.T) {
	shareTest(t, 2, 1, func(r *shareRig, a, b *shareMember) {
		r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
		r.expectError(a.acknowledge(0, 0, share.Accept), nil)
		held := make(chan struct{})
		r.store.change(func() { r.store.held = held })
		time.AfterFunc(5*time.Second, func() { close(held) })
		r.append(0)
		req := a.request(2, 1)
		req.MinBytes = int32(2 * len(records1()))
		res := r.send(req).(*kmsg.ShareFetchResponse)
		// Both partitions wait for the store, so either can come first.
		slices.SortFunc(res.Topics[0].Partitions, func(x, y kmsg.ShareFetchResponseTopicPartition) int {
			return int(x.Partition - y.Partition)
		})
		r.expect(res, "p0 1-1x1 [1] p1 0-0x1 [0]")
		time.Sleep(28 * time.Second)
		r.expect(b.fetch(2, 0, 1), "")
	})
}
