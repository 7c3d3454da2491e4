package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/base/escape"
)

const (
	shareStateTopic = "__share_group_state"
	// farBehind is the backlog, at a group's present rate, from which a growing lag is reported.
	farBehind = 5 * time.Minute
)

// sharePosition is where a share group with members stands in a partition with a backlog.
type sharePosition struct {
	group      string
	partition  client.Partition // zero: the group subscribes to a topic that exists, and no member has a partition
	start, lag int64
}

// ShareFault is what is wrong with a share group.
type ShareFault int

// The faults, the worst first.
const (
	ShareStateMissing ShareFault = iota // it has no partitions, and the state topic does not exist
	ShareStateDown                      // it has no partitions, and a part of the state topic has no leader
	ShareStuck
	ShareLagging
)

// ShareTrouble is a fault of a share group, in one partition unless it concerns the state topic.
type ShareTrouble struct {
	Fault      ShareFault
	Group      string
	Partition  client.Partition
	Start, Lag int64
}

// sharePositions reads the share groups among those listed. With an error the result is incomplete.
func (r *reader) sharePositions(ctx context.Context, listed []group.Listed) (out []sharePosition, _ error) {
	var failed failures
	for _, g := range listed {
		if !strings.EqualFold(g.Type, "share") {
			continue
		}
		positions, err := r.sharePositionsOf(ctx, g.ID)
		if err != nil && !errors.Is(err, kerr.UnsupportedVersion) { // a feature that is off has its own finding
			failed.add("share group "+escape.Name(g.ID), err)
		}
		out = append(out, positions...)
	}
	return out, failed.err()
}

func (r *reader) sharePositionsOf(ctx context.Context, id string) (out []sharePosition, _ error) {
	described, err := group.DescribeShared(ctx, r.Client, []string{id})
	if err != nil {
		return nil, err
	}
	assigned, subscribed := map[client.Partition]bool{}, false
	for _, m := range described[0].Members {
		subscribed = subscribed || slices.ContainsFunc(m.SubscribedTopicNames, func(name string) bool { return r.Topic(name) != nil })
		for _, t := range m.Assignment.TopicPartitions {
			for _, p := range t.Partitions {
				assigned[client.Partition{Topic: t.Topic, Partition: p}] = true
			}
		}
	}
	switch {
	case !subscribed:
		return nil, nil
	case len(assigned) == 0:
		return []sharePosition{{group: id}}, nil
	case r.shareStateDown(): // the request would wait for its timeout
		return nil, fmt.Errorf("a partition of %s has no leader", shareStateTopic)
	}
	offsets, err := group.ShareOffsets(ctx, r.Client, id)
	for _, p := range group.Sorted(offsets) {
		if o := offsets[p]; assigned[p] && o.Lag > 0 {
			out = append(out, sharePosition{id, p, o.StartOffset, o.Lag})
		}
	}
	return out, err
}

func (c *Cluster) shareStateDown() bool {
	t := c.Topic(shareStateTopic)
	return t != nil && slices.ContainsFunc(t.Partitions, func(p Partition) bool { return !c.served(p) })
}

// compareShares returns the faults that two readings, taken the time watched apart, show together.
func (c *Cluster) compareShares(first, later []sharePosition) (out []ShareTrouble) {
	type key struct {
		group     string
		partition client.Partition
	}
	before := map[key]sharePosition{}
	for _, p := range first {
		before[key{p.group, p.partition}] = p
	}
	for _, p := range later {
		was, seen := before[key{p.group, p.partition}]
		t := ShareTrouble{Group: p.group, Partition: p.partition, Start: p.start, Lag: p.lag}
		switch unassigned, moved := p.partition.Topic == "", p.start-was.start; {
		case !seen:
			continue
		case unassigned && c.Topic(shareStateTopic) == nil:
			t.Fault = ShareStateMissing
		case unassigned && c.shareStateDown():
			t.Fault = ShareStateDown
		case !unassigned && moved == 0 && p.lag >= was.lag:
			t.Fault = ShareStuck
		case moved > 0 && p.lag > was.lag && p.lag/moved >= int64(farBehind/watched):
			t.Fault = ShareLagging
		default:
			continue
		}
		out = append(out, t)
	}
	return out
}

// troubledShareGroups has one finding for each group, about its worst fault.
func troubledShareGroups(c *Cluster) (out []Finding) {
	for rest := c.ShareTroubles; len(rest) > 0; {
		worst, partitions := rest[0], 0
		for ; len(rest) > 0 && rest[0].Group == worst.Group; rest = rest[1:] {
			if rest[0].Fault < worst.Fault {
				worst, partitions = rest[0], 0
			}
			if rest[0].Fault == worst.Fault {
				partitions++
			}
		}
		out = append(out, worst.finding(partitions))
	}
	return out
}

func (t ShareTrouble) finding(partitions int) Finding {
	name := "share group " + escape.Name(t.Group)
	at := fmt.Sprintf("in %s-%d it is at offset %d with a lag of %d", t.Partition.Topic, t.Partition.Partition, t.Start, t.Lag)
	switch t.Fault {
	case ShareStateMissing:
		return Finding{
			Severity: Broken, Title: name + " gets no partitions", Why: shareStateTopic + " does not exist and could not be created",
			Cures: []Cure{{What: "start as many brokers as share.coordinator.state.topic.replication.factor asks for, or lower it and " +
				"share.coordinator.state.topic.min.isr; the log of the group's coordinator has the error"}},
		}
	case ShareStateDown:
		return Finding{
			Severity: Broken, Title: name + " gets no partitions", Why: "a partition of " + shareStateTopic + " has no leader",
			Cures: []Cure{{What: "fix the finding about that partition or its brokers"}},
		}
	case ShareStuck:
		return Finding{
			Severity: Risk, Title: fmt.Sprintf("%s makes no progress on %s", name, count(partitions, "partition")),
			Why: at + ", and neither has improved while it was watched",
			Cures: []Cure{{What: "check the logs of its members: they do not poll, or hold records without acknowledging them; " +
				"a held record is delivered again after share.record.lock.duration.ms"}},
		}
	}
	return Finding{
		Severity: Advice, Title: fmt.Sprintf("%s falls behind on %s", name, count(partitions, "partition")),
		Why:   fmt.Sprintf("%s, which grows and is at least %.0f minutes of work", at, farBehind.Minutes()),
		Cures: []Cure{{What: "add members, of which there may be more than partitions, or raise the group's share.partition.max.record.locks"}},
	}
}
