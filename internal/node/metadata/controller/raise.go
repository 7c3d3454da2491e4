package controller

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/standing"
)

// Internal topics are created with as many replicas as there are brokers, and gain more as the cluster grows, or one
// dead broker would stop every consumer. Other topics grow through the balancer (see growth.go). These do not, so that
// their copies wait for no survey of the disks, no other move and no throttle.

// RaisedTopic is a topic that raises its replication factor as brokers join.
type RaisedTopic struct {
	Name   string
	Target int // replicas that it should have in the end
	// IfFlushed leaves the topic alone unless it has flush.messages=1.
	IfFlushed bool
}

const (
	raiseIntervalMs = 5_000
	// settledMs is how long a broker must have been there before replicas are put on it: one that only passes by is no gain.
	settledMs = 10_000
	// raiseAtATime bounds the partitions of a topic that are copied at the same time.
	raiseAtATime = 10
)

// raises reports whether any internal topic may gain replicas by itself.
func (c *Core) raises() bool { return len(c.o.Raise) > 0 }

// raise begins to add replicas to internal topics that have fewer than they should and could.
func (c *Core) raise(s Step, img *image.Image) (recs []records.Versioned, notes []string) {
	brokers, rule := c.settled(s, img), racks.Of(img)
	var ids []int32
	for _, b := range brokers {
		ids = append(ids, b.ID)
	}
	for _, want := range c.o.Raise {
		t, ok := img.Topic(want.Name)
		if !ok || want.IfFlushed && img.Configs(image.ResourceTopic, t.Name)["flush.messages"] != "1" {
			continue
		}
		factor := min(want.Target, len(brokers))
		begun, before, least, most := 0, len(recs), math.MaxInt, 0
		load, preferred := topicLoad(t)
		for i, p := range t.Partitions() {
			if len(p.Adding)+len(p.Removing) > 0 {
				begun++
				continue
			}
			if len(p.Replicas) >= factor && !rule.On() || begun >= raiseAtATime {
				continue
			}
			target := extend(rule.Spread(p.Replicas, ids, siteSurvivors, load), factor, brokers, load)
			if len(target) == len(p.Replicas) {
				continue
			}
			least, most = min(least, len(p.Replicas)), max(most, len(target))
			target = lead(target, preferred)
			if checkMove(img, p, target, true) != nil {
				continue // a replica stands on a broker that was unregistered: to move it is for people to decide
			}
			if v, ok := c.change(img, t, i, p, moveStarted{target}); ok {
				recs = append(recs, v)
				begun++
			}
		}
		if len(recs) > before {
			notes = append(notes, fmt.Sprintf("topic %s has partitions with %d replica(s): adding replicas, as %d are possible; weir.internal.topics.auto.raise=false keeps it from that", t.Name, least, most))
		}
	}
	return recs, notes
}

// settled lists the brokers that may get replicas: active, with room in some directory, and not just come.
func (c *Core) settled(s Step, img *image.Image) []*image.Broker {
	var out []*image.Broker
	for b := range img.Brokers() {
		ses := c.soft.brokers[b.ID]
		if standing.TakesReplicas(img, b.ID) && ses != nil && s.NowMs-ses.unfencedMs >= settledMs {
			out = append(out, b)
		}
	}
	return out
}

// topicLoad counts, by broker, the replicas of a topic and the partitions that it is to lead.
func topicLoad(t *image.Topic) (load, preferred map[int32]int) {
	load, preferred = map[int32]int{}, map[int32]int{}
	for _, p := range t.Partitions() {
		for i, b := range p.Replicas {
			load[b]++
			if i == 0 {
				preferred[b]++
			}
		}
	}
	return load, preferred
}

// lead puts that replica first that is to lead: the one with the fewest partitions of the topic to lead, when that evens
// them out (A2). Where all had one replica, on the first broker of the cluster, they would all stay with that one otherwise.
// The leader goes on leading until a preferred election, when the new replica is in sync.
func lead(replicas []int32, preferred map[int32]int) []int32 {
	first := replicas[0]
	best := first
	for _, b := range replicas {
		if preferred[b] < preferred[best] {
			best = b
		}
	}
	if preferred[best]+1 >= preferred[first] {
		return replicas
	}
	preferred[first]--
	preferred[best]++
	return append([]int32{best}, without(replicas, best)...)
}

// extend adds brokers to replicas until there are n: of racks that have none yet first, then those with the fewest replicas of
// the topic.
func extend(replicas []int32, n int, brokers []*image.Broker, load map[int32]int) []int32 {
	out := slices.Clone(replicas)
	rack := func(id int32) string {
		i := slices.IndexFunc(brokers, func(b *image.Broker) bool { return b.ID == id })
		if i < 0 || brokers[i].Rack == nil {
			return ""
		}
		return *brokers[i].Rack
	}
	for len(out) < n {
		used := map[string]int{}
		for _, id := range out {
			used[rack(id)]++
		}
		var best *image.Broker
		for _, b := range brokers {
			if slices.Contains(out, b.ID) {
				continue
			}
			if best == nil || cmp.Or(cmp.Compare(used[rack(b.ID)], used[rack(best.ID)]), cmp.Compare(load[b.ID], load[best.ID]), cmp.Compare(b.ID, best.ID)) < 0 {
				best = b
			}
		}
		if best == nil {
			break
		}
		out = append(out, best.ID)
		load[best.ID]++
	}
	return out
}
