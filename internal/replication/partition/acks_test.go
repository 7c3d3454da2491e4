package partition

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/clock"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/replication/isr"
)

type fakePermit struct {
	valid   bool
	silent  int32
	recheck func()
}

func (l *fakePermit) Covers(image.PartitionID, isr.Assignment) bool { return l.valid }
func (l *fakePermit) IsSilent(broker int32) bool                    { return broker == l.silent }
func (l *fakePermit) Notify(recheck func())                         { l.recheck = recheck }

func TestLeaderWithoutAPermitHoldsAcksOne(t *testing.T) {
	assign := func(e *env, leaderEpoch, partitionEpoch int32, members ...int32) {
		a := isr.Assignment{Replicas: []int32{1, 2, 3, 4}, ISR: members, LeaderEpoch: leaderEpoch}
		a.PartitionEpoch = partitionEpoch
		e.Lead(a, start)
	}
	fetch := func(e *env, follower int32) { e.Fetched(isr.Fetch{Follower: follower, LeaderEpoch: 1, Offset: 1}) }
	for name, end := range map[string]func(*env, *fakePermit){
		"replicated":    func(e *env, _ *fakePermit) { fetch(e, 3) },
		"smaller ISR":   func(e *env, _ *fakePermit) { assign(e, 1, 2, 1, 2) },
		"elected again": func(e *env, _ *fakePermit) { assign(e, 2, 2, 1) },
		"replaced":      func(e *env, _ *fakePermit) { e.Follow(3, 2, 2) },
		"renewed": func(_ *env, l *fakePermit) {
			l.valid = true
			l.recheck()
		},
	} {
		e := newReplica(t, func(c *config.Topic) { c.MinInsyncReplicas = 4 }) // so the high watermark cannot move
		permit := new(fakePermit)
		e.permit = permit
		assign(e, 1, 1, 1, 2, 3)
		commit, err := e.WaitCommitted(e.produce(t, AcksLeader, "a"))
		if err != nil {
			t.Fatal(err)
		}
		fetch(e, 2)
		permit.recheck()
		if commit == nil || commit.Decided() {
			t.Fatalf("%s: acknowledged although a possible successor lacks the record", name)
		}
		end(e, permit)
		refused := errors.As(commit.Err(), new(*NotLeaderError))
		_, acked := e.ForgetAcked(0)
		if !commit.Decided() || refused != (name == "replaced") || acked == refused {
			t.Errorf("%s: decided %t, acknowledged %t, error %v", name, commit.Decided(), acked, commit.Err())
		}
	}
}

func TestAcksOneIsNotHeldWithAPermitOrWithoutFollowers(t *testing.T) {
	for valid, members := range map[bool][]int32{true: {1, 2, 3}, false: {1}} {
		e := newReplica(t, nil)
		e.permit = &fakePermit{valid: valid}
		e.lead(1, members...)
		if e.produce(t, AcksLeader, "a").Held {
			t.Errorf("held with the ISR %v; the permit is valid: %t", members, valid)
		}
	}
}

func TestWritesStallOnlyWithoutAPermitAndBehindAStuckFollower(t *testing.T) {
	const inSync, outOfSync = 2, 3
	for name, c := range map[string]struct {
		permit fakePermit
		lacked time.Duration // by the follower in the ISR
		want   bool
	}{
		"a brief hold":                      {lacked: stallAfter},
		"a long hold":                       {lacked: stallAfter + time.Millisecond, want: true},
		"a silent follower, and no write":   {permit: fakePermit{silent: inSync}, want: true},
		"a silent follower outside the ISR": {permit: fakePermit{silent: outOfSync}},
		"an idle partition":                 {},
		"a permit":                          {permit: fakePermit{valid: true, silent: inSync}, lacked: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			e := newReplica(t, nil)
			e.permit, e.Replica.clock = &c.permit, clock.System{}
			e.Lead(isr.Assignment{Replicas: []int32{1, 2, 3}, ISR: []int32{1, inSync}, LeaderEpoch: 1}, time.Now())
			e.Fetched(isr.Fetch{Follower: inSync, LeaderEpoch: 1, Now: time.Now()})
			time.Sleep(time.Hour)
			if c.lacked > 0 {
				e.produce(t, AcksLeader, "a")
				time.Sleep(c.lacked)
			}
			if got := e.CheckStall() != nil; got != c.want {
				t.Errorf("%s: stalled is %t", name, got)
			}
		})
	}
}

func TestStallEnds(t *testing.T) {
	for name, end := range map[string]func(*env, *fakePermit){
		"renewed": func(_ *env, l *fakePermit) {
			l.valid = true
			l.recheck()
		},
		"the follower returns": func(e *env, l *fakePermit) {
			l.silent = 0
			e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 1})
		},
		"smaller ISR": func(e *env, _ *fakePermit) {
			e.Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 1, PartitionEpoch: 9}, start)
		},
		"replaced": func(e *env, _ *fakePermit) { e.Follow(2, 2, 9) },
		"retired":  func(e *env, _ *fakePermit) { e.Retire(errors.New("deleted")) },
	} {
		e := newReplica(t, nil)
		permit := &fakePermit{silent: 2}
		e.permit = permit
		e.lead(1, 1, 2)
		stallEnded := e.CheckStall()
		hasEnded := func() bool {
			select {
			case <-stallEnded:
				return true
			default:
				return false
			}
		}
		permit.recheck()
		if stallEnded == nil || hasEnded() {
			t.Fatalf("%s: writes do not wait after a failed renewal", name)
		}
		end(e, permit)
		if !hasEnded() {
			t.Errorf("%s: writes still wait", name)
		}
	}
}

func TestHeldWriteOutlastsFailedRenewals(t *testing.T) {
	e := newReplica(t, nil)
	permit := new(fakePermit)
	e.permit = permit
	e.lead(1, 1, 2)
	commit, err := e.WaitCommitted(e.produce(t, AcksLeader, "a"))
	if err != nil {
		t.Fatal(err)
	}
	for _, isRenewed := range []bool{false, false, true} {
		recheck := permit.recheck
		if recheck == nil {
			t.Fatal("the replica does not await the next renewal")
		}
		permit.valid, permit.recheck = isRenewed, nil
		recheck()
		if commit.Decided() != isRenewed {
			t.Fatalf("renewed %t, decided %t", isRenewed, commit.Decided())
		}
	}
}

func TestUnreplicatedAcks(t *testing.T) {
	for name, c := range map[string]struct {
		minISR int32
		acks   Acks
		want   bool
	}{
		"acks=1":                    {2, AcksLeader, true},
		"acks=all":                  {2, AcksAll, false},
		"below min.insync.replicas": {3, AcksLeader, true}, // where the high watermark stands still
	} {
		e := newReplica(t, func(topic *config.Topic) { topic.MinInsyncReplicas = c.minISR })
		e.Lead(isr.Assignment{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, LeaderEpoch: 1}, start)
		e.produce(t, c.acks, "a")
		before := e.HasUnreplicatedAcks()
		e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 1, Offset: 1})
		if before != c.want || e.HasUnreplicatedAcks() {
			t.Errorf("%s: %t before the follower has the record, and %t after", name, before, e.HasUnreplicatedAcks())
		}
	}
}

func TestFollowerCanJoinWithoutAcknowledgedRecords(t *testing.T) {
	e := newReplica(t, func(topic *config.Topic) { topic.MinInsyncReplicas = 2 })
	e.Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 1}, start)
	e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 1, BrokerEpoch: -1, Now: start})
	e.produce(t, AcksLeader, "a")
	alone := e.HasUnreplicatedAcks()
	p := e.Propose(start, time.Hour, func(int32) (isr.Broker, bool) { return isr.Broker{}, true })
	if alone || p == nil || !e.HasUnreplicatedAcks() {
		t.Errorf("alone: %t; after the proposal %v: %t", alone, p, e.HasUnreplicatedAcks())
	}
}

func TestWaitsAreReportedWithAndWithoutAFetch(t *testing.T) {
	e := newReplica(t, func(*config.Topic) {})
	waits := map[int32]time.Duration{}
	e.waited = func(follower int32, w isr.Wait) { waits[follower] = w.Length }
	e.Lead(isr.Assignment{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}, LeaderEpoch: 1}, start)
	e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 1, Now: start})
	e.Fetched(isr.Fetch{Follower: 3, LeaderEpoch: 1, Now: start})
	e.produce(t, AcksAll, "a")
	now := e.clock.Now()
	e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 1, Offset: 1, Now: now.Add(time.Millisecond)})
	e.ReportOverdueWaits(now.Add(time.Second))
	if len(waits) != 2 || waits[2] != time.Millisecond || waits[3] != time.Second {
		t.Errorf("got %v", waits)
	}
}
