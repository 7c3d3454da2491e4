package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/storage/checkpoint"
)

// AlterPartitionReassignments starts, redirects and cancels reassignments (KIP-455). Each entry succeeds or fails by itself.
func (c *Core) AlterPartitionReassignments(s Step, req *kmsg.AlterPartitionAssignmentsRequest) Result {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	resp.Version, resp.AllowReplicationFactorChange = req.Version, req.AllowReplicationFactorChange
	batch := moveBatch{
		core: c, step: s, memory: measureMemory(s, s.Image), factorMayChange: req.AllowReplicationFactorChange,
		seen: map[checkpoint.TopicPartition]bool{}, chosen: map[string]bool{},
	}
	for _, topic := range req.Topics {
		out := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: topic.Topic}
		for _, entry := range topic.Partitions {
			row := kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: entry.Partition}
			if err := batch.add(checkpoint.TopicPartition{Topic: topic.Topic, Partition: entry.Partition}, entry.Replicas); err != nil {
				row.ErrorCode, row.ErrorMessage = err.Code, err.text()
			}
			out.Partitions = append(out.Partitions, row)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return Result{Records: batch.recs, Response: resp, Atomic: true}
}

// moveBatch collects the records of one reassignment request.
type moveBatch struct {
	core            *Core
	step            Step
	memory          freeMemory // what the accepted entries have left
	factorMayChange bool
	seen            map[checkpoint.TopicPartition]bool
	chosen          map[string]bool // the growing topics to which the request gives another factor, which is to stay
	recs            []records.Versioned
}

// add checks and applies one entry. A nil target cancels.
func (m *moveBatch) add(name checkpoint.TopicPartition, target []int32) *Error {
	if m.seen[name] {
		return refuse(kerr.InvalidRequest, "The request names this partition more than once.")
	}
	m.seen[name] = true
	t, ok := m.step.Image.Topic(name.Topic)
	if !ok {
		return refuse(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", name.Topic)
	}
	p, ok := t.Partition(name.Partition)
	if !ok {
		return refuse(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", name.Topic, name.Partition)
	}
	m.core.recoverSoon()
	var e event
	var err *Error
	if target == nil {
		e, err = moveCancelled{}, m.core.checkCancel(m.step.Image, t, name.Partition, p)
	} else {
		e, err = moveStarted{target}, checkMove(m.step.Image, p, target, m.factorMayChange)
		if err == nil {
			err = checkCountRules(m.step.Image, t.Name, policy.Replicas, len(targetOf(p)), len(target))
		}
		if err == nil {
			err = m.takeMemory(t.Name, p, target)
		}
	}
	if err != nil {
		return err
	}
	if v, ok := m.core.change(m.step.Image, t, name.Partition, p, e); ok {
		m.recs = append(m.recs, v)
	}
	factor := len(target)
	if target == nil {
		factor = len(p.Replicas) - len(p.Adding)
	}
	// Rebalancing and decommissioning keep the factor, so only another one counts as a choice.
	if factor != len(targetOf(p)) && m.step.Image.IsGrowing(t.ID) && !m.chosen[t.Name] {
		m.chosen[t.Name] = true
		m.recs = append(m.recs, image.GrowingRecord(t.ID, false))
	}
	return nil
}

// checkMove returns the reason why a partition cannot be reassigned to target, if there is one.
func checkMove(img *image.Image, p *image.Partition, target []int32, factorMayChange bool) *Error {
	if err := checkAssignment(img, target, 0); err != nil {
		return err
	}
	if now := len(targetOf(p)); !factorMayChange && now != len(target) {
		return refuse(kerr.InvalidReplicationFactor, "The replication factor is changed from %d to %d", now, len(target))
	}
	return nil
}

// checkCancel returns the reason why a reassignment cannot be cancelled, if there is one.
func (c *Core) checkCancel(img *image.Image, t *image.Topic, partition int32, p *image.Partition) *Error {
	switch {
	case !p.IsReassigning():
		return refuse(kerr.NoReassignmentInProgress, "No partition reassignment is in progress.")
	case !containsAll(p.Adding, p.ISR): // a replica that stays is in sync
		return nil
	case containsAll(p.Adding, p.Replicas):
		return refuse(kerr.InvalidReplicaAssignment, "Invalid replica assignment: addingReplicas contains all replicas.")
	case !c.uncleanEnabled(img, t.Name):
		return refuse(kerr.InvalidReplicaAssignment,
			"Unable to revert partition assignment for %s:%d because it would require an unclean leader election.", t.Name, partition)
	}
	return nil
}

// ListPartitionReassignments answers which partitions are being moved; with null topics all of them.
func (c *Core) ListPartitionReassignments(s Step, req *kmsg.ListPartitionReassignmentsRequest) Result {
	resp := kmsg.NewPtrListPartitionReassignmentsResponse()
	resp.Version = req.Version
	add := func(t *image.Topic, wanted func(func(int32) bool)) {
		out := kmsg.NewListPartitionReassignmentsResponseTopic()
		out.Topic = t.Name
		for i := range wanted {
			p, ok := t.Partition(i)
			if !ok || len(p.Adding)+len(p.Removing) == 0 {
				continue
			}
			row := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
			row.Partition, row.Replicas, row.AddingReplicas, row.RemovingReplicas = i, list(p.Replicas), list(p.Adding), list(p.Removing)
			out.Partitions = append(out.Partitions, row)
		}
		if len(out.Partitions) > 0 {
			resp.Topics = append(resp.Topics, out)
		}
	}
	if req.Topics == nil {
		for t := range s.Image.Topics() {
			add(t, func(yield func(int32) bool) {
				for i := range t.Partitions() {
					if !yield(i) {
						return
					}
				}
			})
		}
	}
	for _, rt := range req.Topics {
		if t, ok := s.Image.Topic(rt.Topic); ok {
			add(t, slices.Values(rt.Partitions))
		}
	}
	return Result{Response: resp}
}
