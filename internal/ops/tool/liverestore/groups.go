package liverestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/common/base/clock"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// groupState compares a group of the point with the cluster's.
type groupState struct {
	backup.Group
	listed     group.Listed
	missing    []backup.Offset // where the cluster's group has no position
	passed     []backup.Offset // where it has a later one
	hasMembers bool
	err        error
}

func (g groupState) isSettable() bool { return len(g.missing) > 0 && !g.hasMembers }

func (s *session) compareGroups(ctx context.Context, groups []backup.Group) ([]groupState, error) {
	if len(groups) == 0 {
		return nil, nil
	}
	listed, err := group.List(ctx, s.client, group.Filter{})
	if err != nil {
		return nil, fmt.Errorf("the groups cannot be listed: %w", err)
	}
	kinds := map[string]group.Listed{}
	for _, l := range listed {
		kinds[l.ID] = l
	}
	unfilled := s.indexUnfilled()
	states := make([]groupState, len(groups))
	clock.All(clock.System{}, len(groups), parallelGroups, func(i int) {
		g := groupState{Group: groups[i], listed: kinds[groups[i].ID]}
		g.listed.ID = g.ID // the listing may have missed it
		state := g.listed.State
		g.hasMembers = state != "" && state != "Empty" && state != "Dead"
		var current group.Offsets
		current, g.err = s.readPositions(ctx, g.Group)
		for _, o := range g.Offsets {
			offset, exists := current[partitionOf(o)]
			if l, isUnfilled := unfilled[partitionOf(o)]; isUnfilled {
				// An earlier topic's position means nothing here, and one outside the log would be reset.
				exists = exists && s.view.Topic(o.Topic) != nil && l.Start <= offset && offset <= l.RestoredEnd()
			}
			if !exists {
				g.missing = append(g.missing, o)
			} else if offset > o.Offset {
				g.passed = append(g.passed, o)
			}
		}
		states[i] = g
	})
	return states, nil
}

// indexUnfilled returns the planned logs of the topics that take no writes yet.
func (s *session) indexUnfilled() map[client.Partition]*backup.Log {
	if s.plan == nil {
		return nil
	}
	logs := map[client.Partition]*backup.Log{}
	for _, t := range s.plan.Topics {
		if found := s.view.Topic(t.Name); found != nil && found.Mirror.Writable() {
			continue
		}
		for i, l := range t.Source.Logs {
			logs[client.Partition{Topic: t.Name, Partition: l.Partition}] = &t.Source.Logs[i]
		}
	}
	return logs
}

const parallelGroups = 16

func partitionOf(o backup.Offset) client.Partition {
	return client.Partition{Topic: o.Topic, Partition: o.Partition}
}

// readPositions asks the coordinator, because a listing can miss a group during a failover.
func (s *session) readPositions(ctx context.Context, g backup.Group) (group.Offsets, error) {
	offsets := group.Offsets{}
	var err error
	if g.Share {
		var starts map[client.Partition]group.ShareOffset
		starts, err = group.ShareOffsets(ctx, s.client, g.ID)
		for p, start := range starts {
			if start.StartOffset >= 0 {
				offsets[p] = start.StartOffset
			}
		}
	} else {
		var commits map[client.Partition]group.Commit
		commits, err = group.Committed(ctx, s.client, g.ID)
		for p, commit := range commits {
			offsets[p] = commit.Offset
		}
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return offsets, nil
	}
	return offsets, err
}

// setPositions stores the missing positions of the groups without members, and returns what is left.
func (s *session) setPositions(ctx context.Context, groups []backup.Group) ([]groupState, error) {
	deadline := time.Now().Add(clusterTimeout)
	for {
		states, err := s.compareGroups(ctx, groups)
		clock.All(clock.System{}, len(states), parallelGroups, func(i int) { s.storeMissing(ctx, &states[i]) })
		for _, g := range states {
			if g.err != nil && !isRefusal(g.err) {
				err = fmt.Errorf("the positions of group %q cannot be set: %w", g.ID, g.err)
			}
		}
		if err == nil || isRefusal(err) || ctx.Err() != nil || time.Now().After(deadline) {
			return states, err
		}
		clock.Sleep(ctx, clock.System{}, pollInterval)
	}
}

func (s *session) storeMissing(ctx context.Context, g *groupState) {
	if g.err != nil || !g.isSettable() {
		return
	}
	if g.Share {
		starts := group.Offsets{}
		for _, o := range g.missing {
			starts[partitionOf(o)] = o.Offset
		}
		g.err = group.StoreShared(ctx, s.client, g.ID, starts)
	} else {
		g.err = s.commit(ctx, g.ID, g.missing)
	}
	switch {
	case g.err == nil:
		g.missing = nil
	case errors.Is(g.err, kerr.UnknownMemberID) || errors.Is(g.err, kerr.NonEmptyGroup):
		g.hasMembers = true
		g.err = nil
	}
}

// offsetsPerCommit fit into one batch, even with the longest metadata.
const offsetsPerCommit = 200

// commit keeps the offsets' metadata, in which Kafka Streams stores its stream time.
func (s *session) commit(ctx context.Context, id string, offsets []backup.Offset) error {
	for some := range slices.Chunk(offsets, offsetsPerCommit) {
		rows := map[string][]kmsg.OffsetCommitRequestTopicPartition{}
		for _, o := range some {
			rows[o.Topic] = append(rows[o.Topic], kmsg.OffsetCommitRequestTopicPartition{
				Partition: o.Partition, Offset: o.Offset, Metadata: &o.Metadata, Timestamp: -1, LeaderEpoch: -1,
			})
		}
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group = id
		for name, partitions := range rows {
			t := s.view.Topic(name)
			if t == nil {
				return fmt.Errorf("topic %s is not listed", name)
			}
			row := kmsg.OffsetCommitRequestTopic{Topic: name, TopicID: t.ID, Partitions: partitions}
			req.Topics = append(req.Topics, row)
		}
		resp, err := client.Send[*kmsg.OffsetCommitResponse](ctx, s.client, "alterConsumerGroupOffsets", req)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// previewPositions returns the positions that topics of an earlier restore still lack, and can get.
func (s *session) previewPositions(ctx context.Context) (settable []backup.Group, _ error) {
	states, err := s.compareGroups(ctx, s.plan.Groups)
	if err != nil {
		return nil, err
	}
	for i, g := range states {
		states[i].passed = nil // its consumers have read on since
		if g.isSettable() {
			settable = append(settable, backup.Group{ID: g.ID, Share: g.Share, Offsets: g.missing})
		}
	}
	s.printGroups(states)
	return settable, nil
}

// reportGroups says what setPositions has left undone.
func (s *session) reportGroups(groups []groupState) {
	for _, g := range groups {
		if g.err != nil {
			s.refused = append(s.refused, fmt.Errorf("the positions of group %q: %w", g.ID, g.err))
		} else {
			s.printGroups([]groupState{g})
		}
	}
}

func (s *session) printGroups(groups []groupState) {
	var settable, running []string
	for _, g := range groups {
		switch {
		case g.err != nil:
			s.Warnf("the positions of group %q cannot be read: %v", g.ID, g.err)
		case len(g.missing) > 0 && g.hasMembers && s.plan != nil && s.plan.IsBeside():
			if !slices.Contains(s.leftRunning, g.ID) {
				s.leftRunning = append(s.leftRunning, g.ID)
				running = append(running, strconv.Quote(g.ID))
			}
		case len(g.missing) > 0 && g.hasMembers:
			s.Warnf("group %q has members, so its positions cannot be set (%s). Stop them before they read "+
				"these partitions, and repeat this command.", g.ID, formatOffsets(g.missing))
		case len(g.missing) > 0:
			settable = append(settable, strconv.Quote(g.ID))
		}
		if len(g.passed) > 0 {
			s.Warnf("group %q keeps positions of its own, which are beyond the point's (%s). "+
				"If it has skipped records, move it back with weir group seek.", g.ID, formatOffsets(g.passed))
		}
	}
	if len(running) > 0 {
		s.Printf("These groups are running, and get no positions in the copy: %s. "+
			"To move one there, stop it and repeat this command.\n", cli.Some(running))
	}
	if len(settable) > 0 {
		s.Printf("These groups get their positions: %s.\n", cli.Some(settable))
	}
}

func formatOffsets(offsets []backup.Offset) string {
	var texts []string
	for _, o := range offsets {
		texts = append(texts, fmt.Sprintf("%s at %d", partitionOf(o), o.Offset))
	}
	return cli.Some(texts)
}
