package isr

import (
	"slices"
	"testing"
	"time"
)

func TestSilentFollowers(t *testing.T) {
	silent, all := Broker{Contact: Silent}, []int32{1, 2, 3}
	for name, c := range map[string]struct {
		minISR    int32
		isr       []int32
		brokers   map[int32]Broker
		logEnd    int64
		proposing []int32
	}{
		"leaves while records wait":   {2, all, map[int32]Broker{2: silent}, 1, []int32{1, 3}},
		"stays in an idle partition":  {2, all, map[int32]Broker{2: silent}, 0, nil},
		"stays if too few remain":     {3, all, map[int32]Broker{2: silent}, 1, nil},
		"overdue is not silent":       {2, all, map[int32]Broker{2: {Contact: Overdue}}, 1, nil},
		"overdue does not remain":     {2, all, map[int32]Broker{2: silent, 3: {Contact: Overdue}}, 1, nil},
		"leader keeps its successors": {1, all, map[int32]Broker{2: silent, 3: silent}, 1, nil},
		"the only live one leaves":    {1, all[:2], map[int32]Broker{2: silent, 3: {Fenced: true, Contact: Silent}}, 1, all[:1]},
		"heard joins":                 {2, all[:2], nil, 0, all},
		"silent does not join":        {2, all[:2], map[int32]Broker{3: silent}, 0, nil},
		"offline does not join":       {2, all[:2], map[int32]Broker{3: {Offline: true}}, 0, nil},
	} {
		now := time.Unix(1, 0)
		l := NewLeader(Start{Self: 1, Assignment: Assignment{Replicas: all, ISR: c.isr}, MinISR: c.minISR, Now: now})
		l.Fetched(Fetch{Follower: 2, Now: now})
		l.Fetched(Fetch{Follower: 3, Now: now})
		l.Appended(c.logEnd, now)
		var got []int32
		if p := l.Propose(now, time.Hour, func(id int32) (Broker, bool) { return c.brokers[id], true }); p != nil {
			for _, m := range p.ISR {
				got = append(got, m.ID)
			}
		}
		if !slices.Equal(got, c.proposing) {
			t.Errorf("%s: proposed %v, want %v", name, got, c.proposing)
		}
	}
}
