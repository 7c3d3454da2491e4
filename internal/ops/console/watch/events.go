package watch

import (
	"slices"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	maxEvents   = 100
	maxExamples = 2
	mergeWindow = time.Second // a failover may take several polls
)

// EventKind is what happened.
type EventKind int

// The kinds of event.
const (
	LeaderMoved EventKind = iota // From and To are brokers, or -1 for no leader
	LeftISR                      // To is the broker, here and in the next four
	JoinedISR
	BrokerUp
	BrokerSilent
	BrokerDown
	ControllerMoved // From and To are the quorum's leaders
	Resumed         // nothing was watched for Pause, because no page was open
	ReplicaAdded    // by a move; To is the broker, here and in the next
	ReplicaRemoved
)

// Change is what the partitions of an event have in common.
type Change struct {
	Kind EventKind
	From int32
	To   int32
}

// Event is a change of the cluster, at the time that the console saw it.
type Event struct {
	Change
	Seq      int // unique within an identity
	At       time.Time
	Count    int                // of partitions
	Examples []client.Partition // the first few
	Pause    time.Duration
}

type timeline struct {
	events []Event
	seq    int
}

func (t *timeline) add(e Event) *Event {
	t.seq++
	e.Seq = t.seq
	t.events = append(t.events[max(0, len(t.events)+1-maxEvents):], e)
	return &t.events[len(t.events)-1]
}

// addPartition counts p in a recent event of the same change, or in a new one.
func (t *timeline) addPartition(now time.Time, c Change, p client.Partition) {
	var e *Event
	for i := len(t.events) - 1; i >= 0 && e == nil && now.Sub(t.events[i].At) < mergeWindow; i-- {
		if t.events[i].Change == c {
			e = &t.events[i]
		}
	}
	if e == nil {
		e = t.add(Event{Change: c, At: now})
	}
	if e.Count++; len(e.Examples) < maxExamples {
		e.Examples = append(slices.Clip(e.Examples), p) // snapshots share the old slice
	}
}

func (t *timeline) comparePartition(now time.Time, old, p *admin.Partition) {
	for _, id := range p.Replicas {
		if !slices.Contains(old.Replicas, id) {
			t.addPartition(now, Change{Kind: ReplicaAdded, To: id}, p.Name())
		}
	}
	for _, id := range old.InSync {
		if !slices.Contains(p.InSync, id) && slices.Contains(p.Replicas, id) {
			t.addPartition(now, Change{Kind: LeftISR, To: id}, p.Name())
		}
	}
	for _, id := range p.InSync {
		if !slices.Contains(old.InSync, id) {
			t.addPartition(now, Change{Kind: JoinedISR, To: id}, p.Name())
		}
	}
	if old.Leader != p.Leader {
		t.addPartition(now, Change{Kind: LeaderMoved, From: old.Leader, To: p.Leader}, p.Name())
	}
	for _, id := range old.Replicas {
		if !slices.Contains(p.Replicas, id) {
			t.addPartition(now, Change{Kind: ReplicaRemoved, To: id}, p.Name())
		}
	}
}

func (t *timeline) addBroker(now time.Time, b admin.Broker) {
	kind := [...]EventKind{admin.Up: BrokerUp, admin.Silent: BrokerSilent, admin.Down: BrokerDown}[b.State]
	t.add(Event{Change: Change{Kind: kind, To: b.ID}, At: now})
}
