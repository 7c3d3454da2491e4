package controller

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

// AlterPartitionReassignments begins to move partitions to other brokers (KIP-455), or, with null replicas, returns them to where
// they were; v1 may refuse another replication factor (KIP-860). The move itself is done by the replicas: those being added copy the
// partition, and the change by which the last of them joins the ISR drops those being removed.
func (c *Core) AlterPartitionReassignments(s Step, req *kmsg.AlterPartitionAssignmentsRequest) Result {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	resp.Version, resp.AllowReplicationFactorChange = req.Version, req.AllowReplicationFactorChange
	var res Result
	done, all := 0, 0
	type name struct {
		topic     string
		partition int32
	}
	seen := map[name]bool{}
	for _, rt := range req.Topics {
		out := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		out.Topic = rt.Topic
		for _, rp := range rt.Partitions {
			row := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			row.Partition = rp.Partition
			all++
			if seen[name{rt.Topic, rp.Partition}] { // its change would be computed from the state before the first
				row.ErrorCode, row.ErrorMessage = kerr.InvalidRequest.Code, new("The request names this partition more than once.")
			} else if v, ok, err := c.reassign(s.Image, rt.Topic, rp, req.AllowReplicationFactorChange); err != nil {
				row.ErrorCode, row.ErrorMessage = err.Code, err.text()
			} else {
				done++
				if ok {
					res.Records = append(res.Records, v)
				}
			}
			seen[name{rt.Topic, rp.Partition}] = true
			out.Partitions = append(out.Partitions, row)
		}
		resp.Topics = append(resp.Topics, out)
	}
	res.Notes = append(res.Notes, fmt.Sprintf("reassignment request: %d accepted, %d rejected", done, all-done))
	res.Response, res.Atomic = resp, true
	return res
}

// reassign works out the change of one partition; ok is false when there is nothing to change.
func (c *Core) reassign(img *image.Image, topic string, rp kmsg.AlterPartitionAssignmentsRequestTopicPartition, factorMayChange bool) (v records.Versioned, ok bool, err *Error) {
	t, known := img.Topic(topic)
	if !known {
		return v, false, refuse(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", topic)
	}
	p, known := t.Partition(rp.Partition)
	if !known {
		return v, false, refuse(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", topic, rp.Partition)
	}
	c.recoverSoon()
	var e event
	if rp.Replicas == nil {
		e, err = moveCancelled{}, c.checkCancel(img, t, rp.Partition, p)
	} else {
		e, err = moveStarted{rp.Replicas}, checkMove(img, p, rp.Replicas, factorMayChange)
	}
	if err != nil {
		return v, false, err
	}
	v, ok = c.change(img, t, rp.Partition, p, e)
	return v, ok, nil
}

// checkMove returns the reason why a partition cannot be reassigned to target, if there is one.
func checkMove(img *image.Image, p *image.Partition, target []int32, factorMayChange bool) *Error {
	if err := checkAssignment(img, target, 0); err != nil {
		return err
	}
	if now := len(without(union(p.Replicas, p.Adding), p.Removing...)); !factorMayChange && now != len(target) {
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
