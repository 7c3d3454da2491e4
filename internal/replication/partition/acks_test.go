package partition

import (
	"errors"
	"testing"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/replication/isr"
)

type fakeLease struct {
	valid   bool
	recheck func()
}

func (l *fakeLease) Covers(image.PartitionID, isr.Assignment) bool { return l.valid }
func (l *fakeLease) Notify(recheck func())                         { l.recheck = recheck }

func TestLeaderWithoutALeaseHoldsAcksOne(t *testing.T) {
	assign := func(e *env, leaderEpoch, partitionEpoch int32, members ...int32) {
		a := isr.Assignment{Replicas: []int32{1, 2, 3, 4}, ISR: members, LeaderEpoch: leaderEpoch}
		a.PartitionEpoch = partitionEpoch
		e.Lead(a, start)
	}
	fetch := func(e *env, follower int32) { e.Fetched(isr.Fetch{Follower: follower, LeaderEpoch: 1, Offset: 1}) }
	for name, end := range map[string]func(*env, *fakeLease){
		"replicated":    func(e *env, _ *fakeLease) { fetch(e, 3) },
		"smaller ISR":   func(e *env, _ *fakeLease) { assign(e, 1, 2, 1, 2) },
		"elected again": func(e *env, _ *fakeLease) { assign(e, 2, 2, 1) },
		"replaced":      func(e *env, _ *fakeLease) { e.Follow(3, 2, 2) },
		"renewed": func(_ *env, l *fakeLease) {
			l.valid = true
			l.recheck()
		},
	} {
		e := newReplica(t, func(c *config.Topic) { c.MinInsyncReplicas = 4 }) // so the high watermark cannot move
		lease := new(fakeLease)
		e.lease = lease
		assign(e, 1, 1, 1, 2, 3)
		commit, err := e.WaitCommitted(e.produce(t, AcksLeader, "a"))
		if err != nil {
			t.Fatal(err)
		}
		fetch(e, 2)
		lease.recheck()
		if commit == nil || commit.Decided() {
			t.Fatalf("%s: acknowledged although a possible successor lacks the record", name)
		}
		end(e, lease)
		refused := errors.As(commit.Err(), new(*NotLeaderError))
		_, acked := e.ForgetAcked(0)
		if !commit.Decided() || refused != (name == "replaced") || acked == refused {
			t.Errorf("%s: decided %t, acknowledged %t, error %v", name, commit.Decided(), acked, commit.Err())
		}
	}
}

func TestAcksOneIsNotHeldWithALeaseOrWithoutFollowers(t *testing.T) {
	for valid, members := range map[bool][]int32{true: {1, 2, 3}, false: {1}} {
		e := newReplica(t, nil)
		e.lease = &fakeLease{valid: valid}
		e.lead(1, members...)
		if e.produce(t, AcksLeader, "a").Held {
			t.Errorf("held with the ISR %v; the lease is valid: %t", members, valid)
		}
	}
}
