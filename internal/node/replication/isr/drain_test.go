package isr

import (
	"slices"
	"testing"
	"time"

	"weir/internal/node/metadata/racks"
)

func listProposed(p *Proposal) (ids []int32) {
	if p == nil {
		return nil
	}
	for _, m := range p.ISR {
		ids = append(ids, m.ID)
	}
	return ids
}

func TestDrainedFollowerIsInSyncOnlyWhereNeeded(t *testing.T) {
	type ids = []int32
	sites := racks.New(2, false, map[int32]string{1: "a", 2: "a", 3: "b", 4: "b"})
	for name, c := range map[string]struct {
		replicas, isr, drained ids
		minISR                 int32
		racks                  racks.Rule
		silent, lagging        int32
		want                   ids // nil: no proposal
	}{
		"it leaves":                 {replicas: ids{1, 2, 3}, isr: ids{1, 2, 3}, drained: ids{3}, want: ids{1, 2}},
		"it stays out":              {replicas: ids{1, 2, 3}, isr: ids{1, 2}, drained: ids{3}},
		"it returns undrained":      {replicas: ids{1, 2, 3}, isr: ids{1, 2}, want: ids{1, 2, 3}},
		"min.insync.replicas":       {replicas: ids{1, 2, 3}, isr: ids{1, 2, 3}, drained: ids{3}, minISR: 3},
		"the second copy":           {replicas: ids{1, 3}, isr: ids{1, 3}, drained: ids{3}},
		"a drained leader stays":    {replicas: ids{1, 2, 3}, isr: ids{1, 2, 3}, drained: ids{1}},
		"one of two stays":          {replicas: ids{1, 2, 3}, isr: ids{1, 2, 3}, drained: ids{2, 3}, want: ids{1, 2}},
		"the member is preferred":   {replicas: ids{1, 2, 3}, isr: ids{1, 3}, drained: ids{2, 3}},
		"it stays for a silent one": {replicas: ids{1, 2, 3}, isr: ids{1, 2, 3}, drained: ids{3}, silent: 2},
		"it replaces a dead one": {
			replicas: ids{1, 2, 3}, isr: ids{1}, drained: ids{3}, lagging: 2, want: ids{1, 3},
		},
		"it joins a silent one": {
			replicas: ids{1, 2, 3}, isr: ids{1, 2}, drained: ids{3}, silent: 2, want: ids{1, 2, 3},
		},
		"it stays as a lagging one leaves": {
			replicas: ids{1, 2, 3}, isr: ids{1, 2, 3}, drained: ids{3}, lagging: 2, want: ids{1, 3},
		},
		"one that lags keeps no other out": {
			replicas: ids{1, 2, 3}, isr: ids{1}, drained: ids{2, 3}, lagging: 2, want: ids{1, 3},
		},
		"neither of two outside is counted on": {
			replicas: ids{1, 2, 3}, isr: ids{1}, drained: ids{2, 3}, want: ids{1, 2, 3},
		},
		"the last of its site": {replicas: ids{1, 2, 3}, isr: ids{1, 2, 3}, drained: ids{3}, racks: sites},
		"it joins for its site": {
			replicas: ids{1, 2, 3}, isr: ids{1, 2}, drained: ids{3}, racks: sites, want: ids{1, 2, 3},
		},
		"one is enough for the number and the site": {
			replicas: ids{1, 2, 3}, isr: ids{1, 2, 3}, drained: ids{2, 3}, racks: sites, want: ids{1, 3},
		},
		"its site has another": {
			replicas: ids{1, 2, 3, 4}, isr: ids{1, 2, 3, 4}, drained: ids{3}, racks: sites, want: ids{1, 2, 4},
		},
	} {
		t.Run(name, func(t *testing.T) {
			start := time.Unix(1, 0)
			now := start.Add(time.Minute)
			a := Assignment{Replicas: c.replicas, ISR: c.isr, Drained: c.drained, Racks: c.racks}
			l := NewLeader(Start{Self: 1, Assignment: a, MinISR: max(c.minISR, 1), LogEnd: 5, Now: start})
			for _, id := range c.replicas[1:] {
				if id != c.lagging {
					l.Fetched(Fetch{Follower: id, Offset: 5, Now: now})
				}
			}
			wasSettled := l.Settled()
			got := listProposed(l.Propose(now, time.Second, func(id int32) (Broker, bool) {
				if id == c.silent {
					return Broker{Contact: Silent}, true
				}
				return Broker{}, true
			}))
			if !slices.Equal(got, c.want) || got != nil && wasSettled {
				t.Errorf("proposed %v, want %v; settled before: %t", got, c.want, wasSettled)
			}
		})
	}
}

func TestCommitsDoNotWaitForADrainedFollower(t *testing.T) {
	now := time.Unix(1, 0)
	a := Assignment{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Drained: []int32{3}}
	l := NewLeader(Start{Self: 1, Assignment: a, MinISR: 2, Now: now})
	for end := range int64(3) { // it keeps up, which makes a candidate of any other follower
		l.Appended(end, now)
		l.Fetched(Fetch{Follower: 3, Offset: end, Now: now})
	}
	wantsToJoin := l.Wants(3)
	p := l.Propose(now, time.Hour, func(int32) (Broker, bool) { return Broker{}, true })
	l.Appended(10, now)
	l.Fetched(Fetch{Follower: 2, Offset: 10, Now: now})
	if wantsToJoin || p != nil || l.HighWatermark() != 10 {
		t.Errorf("wants to join: %t; proposal %v; high watermark %d", wantsToJoin, p, l.HighWatermark())
	}
}
