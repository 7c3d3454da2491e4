package replication

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/protocol/records"
)

func unfencedBroker(id int32) records.Metadata {
	r := records.NewRegisterBrokerRecord()
	r.BrokerID, r.BrokerEpoch, r.Fenced = id, 1, false
	return &r
}

// followLiveLeader runs a test in virtual time, in which broker 2 leads two partitions in epoch 3.
func followLiveLeader(t *testing.T, test func(t *testing.T, e *env, l *fakeLeader)) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		l.lead(3)
		e.replay(unfencedBroker(2), topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1), part(t1, 1, 2, 3, dirA, 2, 1))
		synctest.Wait()
		test(t, e, l)
	})
}

// requireWait applies records, which must take the given virtual time, apart from the interval of the polls.
func (e *env) requireWait(want time.Duration, recs ...records.Metadata) {
	e.t.Helper()
	began := time.Now()
	e.replay(recs...)
	if got := time.Since(began); got < want || got > want+want/10 {
		e.t.Errorf("waited for %v, want %v", got, want)
	}
}

func TestSuccessorLeadsOnceItsFetchIsRefused(t *testing.T) {
	followLiveLeader(t, func(t *testing.T, e *env, l *fakeLeader) {
		r := e.get(t1, 0)
		old, _ := e.img.Broker(2)
		time.AfterFunc(time.Second, func() {
			if !e.MovingTopics()[t1] || !r.TakingOver() {
				t.Error("clients are not held during the transfer")
			}
			if e.Doubted(old) || len(e.MovingTopics()) != 1 || e.get(t1, 1).TakingOver() {
				t.Error("the clients of the leader's other partitions are held too")
			}
			l.produce(t, "late")
			time.Sleep(time.Millisecond)
			l.Follow(self, 4, 4)
		})
		e.requireWait(time.Second, elect(t1, 0, self))
		if s := r.Status(); !s.Leading || s.EpochStart != 1 {
			t.Errorf("status %+v", s)
		}
		if e.MovingTopics()[t1] || r.TakingOver() {
			t.Error("clients are held after the transfer")
		}
	})
}

func TestControlledShutdownIsATransferAlthoughTheLeaderLeavesTheISR(t *testing.T) {
	followLiveLeader(t, func(t *testing.T, e *env, l *fakeLeader) {
		time.AfterFunc(time.Second, func() {
			l.produce(t, "late")
			time.Sleep(time.Millisecond)
			l.Follow(self, 4, 4)
		})
		election := elect(t1, 0, self).(*records.PartitionChangeRecord)
		election.ISR = []int32{self}
		e.replay(&records.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: 1, InControlledShutdown: 1})
		e.replay(election)
		if s := e.get(t1, 0).Status(); !s.Leading || s.EpochStart != 1 {
			t.Errorf("the successor does not lead with its predecessor's last record: %+v", s)
		}
	})
}

func TestStalledTransferIsAwaitedOnce(t *testing.T) {
	followLiveLeader(t, func(_ *testing.T, e *env, _ *fakeLeader) {
		e.requireWait(transferStall, elect(t1, 0, self))
		e.requireWait(0, elect(t1, 1, self))
	})
}

func TestEndlessTransferIsBounded(t *testing.T) {
	followLiveLeader(t, func(t *testing.T, e *env, l *fakeLeader) {
		for at := time.Second; at < transferLimit; at += time.Second {
			time.AfterFunc(at, func() { l.produce(t, "more") })
		}
		e.requireWait(transferLimit, elect(t1, 0, self))
	})
}

func TestFailoverWaitsForNoTransfer(t *testing.T) {
	followLiveLeader(t, func(_ *testing.T, e *env, _ *fakeLeader) {
		silent := records.NewPartitionChangeRecord()
		silent.TopicID, silent.PartitionID, silent.Leader, silent.ISR = t1, 0, self, []int32{self}
		e.requireWait(0, &silent)
		fenced := &records.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: 1, Fenced: 1}
		e.requireWait(0, elect(t1, 1, self), fenced)
	})
	followLiveLeader(t, func(_ *testing.T, e *env, l *fakeLeader) {
		l.fail(io.EOF)
		time.Sleep(time.Second)
		e.requireWait(0, elect(t1, 0, self))
	})
}

func TestShutdownWaitsUntilItIsApplied(t *testing.T) {
	followLiveLeader(t, func(t *testing.T, e *env, _ *fakeLeader) {
		e.replay(&records.RegisterBrokerRecord{BrokerID: self, BrokerEpoch: e.epoch})
		time.AfterFunc(time.Second, func() {
			e.replay(&records.BrokerRegistrationChangeRecord{BrokerID: self, BrokerEpoch: e.epoch, Fenced: 1})
		})
		began := time.Now()
		e.AwaitElections(t.Context())
		if waited := time.Since(began); waited < time.Second || waited >= transferStall {
			t.Errorf("the shutdown waited for %v", waited)
		}
	})
}
