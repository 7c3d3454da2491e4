package isr

import (
	"testing"
	"time"
)

const testLag = 30 * time.Second

// pair is leader 1 with follower 2.
type pair struct {
	*Leader
	now    time.Time
	fenced bool
}

func newPair(minISR int32, isr ...int32) *pair {
	now := time.Unix(1, 0)
	a := Assignment{Replicas: []int32{1, 2}, ISR: isr}
	return &pair{Leader: NewLeader(Start{Self: 1, Assignment: a, MinISR: minISR, Now: now}), now: now}
}

func (p *pair) propose() *Proposal {
	return p.Propose(p.now, testLag, func(int32) (Broker, bool) { return Broker{Epoch: 1, Fenced: p.fenced}, true })
}

// fetch proposes only when Wants says so, as the replica does.
func (p *pair) fetch(offset int64) *Proposal {
	p.now = p.now.Add(time.Millisecond)
	p.Fetched(Fetch{Follower: 2, BrokerEpoch: 1, Offset: offset, Now: p.now})
	if !p.Wants(2) {
		return nil
	}
	return p.propose()
}

// trail appends one record during each of the follower's round trips.
func (p *pair) trail(rounds int) (proposal *Proposal) {
	for ; rounds > 0 && proposal == nil; rounds-- {
		p.Appended(p.logEnd+1, p.now)
		proposal = p.fetch(p.logEnd - 1)
	}
	return proposal
}

func (p *pair) shrink() {
	p.Committed(Assignment{Replicas: p.a.Replicas, ISR: []int32{1}, PartitionEpoch: p.a.PartitionEpoch + 1}, p.now)
}

func TestFollowerJoinsUnderSteadyWrites(t *testing.T) {
	if newPair(1, 1).trail(3) == nil {
		t.Error("a follower one round trip behind has not joined after three fetches")
	}
}

func TestStuckFollowerStaysOutBelowMinISR(t *testing.T) {
	p := newPair(2, 1, 2)
	p.fetch(0)
	p.Appended(1, p.now)
	p.now = p.now.Add(2 * testLag)
	if p.propose() == nil {
		t.Fatal("the lagging follower is not removed")
	}
	p.shrink()
	if p.propose() != nil {
		t.Fatal("the follower joins without a fetch")
	}
	if first, second := p.fetch(0), p.fetch(0); first != nil || second != nil {
		t.Fatal("the follower joins although its fetches make no progress")
	}
	if p.fetch(1) == nil {
		t.Error("the follower has caught up and does not join")
	}
}

func TestFollowerRemovedByControllerMustFetchAgain(t *testing.T) {
	p := newPair(1, 1, 2)
	p.fetch(0)
	p.shrink()
	if p.propose() != nil {
		t.Fatal("the follower joins without a fetch")
	}
	if p.fetch(0) == nil {
		t.Error("the follower has fetched and does not join")
	}
}

func TestHighWatermarkStopsWaitingForCandidate(t *testing.T) {
	for name, event := range map[string]func(*pair){
		"fenced":  func(p *pair) { p.fenced = true; p.propose() },
		"silent":  func(p *pair) { p.now = p.now.Add(2 * testLag); p.propose() },
		"refused": func(p *pair) { p.fetch(2); p.Refused() },
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(1, 1)
			p.trail(2)
			if p.Appended(3, p.now) {
				t.Fatal("the high watermark does not wait for a follower that keeps up")
			}
			if event(p); p.HighWatermark() != 3 {
				t.Errorf("high watermark %d, want 3", p.HighWatermark())
			}
		})
	}
}

func TestFollowerJoinsOnlyWithTheLeadersLogStart(t *testing.T) {
	now := time.Unix(1, 0)
	l := NewLeader(Start{
		Self: 1, Assignment: Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}}, LogStart: 3, LogEnd: 5, HighWatermark: 5, MinISR: 1, Now: now,
	})
	for _, start := range []int64{0, 3} {
		l.Fetched(Fetch{Follower: 2, Offset: 5, LogStart: start, Now: now})
		if joins := l.Propose(now, testLag, func(int32) (Broker, bool) { return Broker{}, true }) != nil; joins != (start == 3) {
			t.Errorf("log start %d: joins: %t", start, joins)
		}
	}
}
