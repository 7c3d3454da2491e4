package controller

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/controller/placement"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// CreatePartitions raises the number of partitions of topics. New partitions have the replication factor of partition 0.
func (c *Core) CreatePartitions(s Step, req *kmsg.CreatePartitionsRequest) Result {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	resp.Version = req.Version
	count := map[string]int{}
	for i := range req.Topics {
		count[req.Topics[i].Topic]++
	}
	d := image.NewDelta(s.Image)
	tooMany := countAdditional(s.Image, req) > maxRecordsPerRequest
	var recs []records.Versioned
	for i := range req.Topics {
		rt := &req.Topics[i]
		answer := kmsg.NewCreatePartitionsResponseTopic()
		answer.Topic = rt.Topic
		n := count[rt.Topic]
		if n == 0 {
			continue // a repetition that was answered already
		}
		var added []records.Versioned
		var err *Error
		switch {
		case n > 1:
			err = refuse(kerr.InvalidRequest, "Duplicate topic name.")
			count[rt.Topic] = 0
		case tooMany:
			err = refuse(kerr.PolicyViolation, "Excessively large number of additional partitions per request.")
		default:
			if err = checkOwnPartitions(s.Image, rt.Topic); err == nil {
				added, err = c.addPartitions(s, d.Image(), rt)
			}
		}
		if err == nil {
			err = checkCountRules(s.Image, rt.Topic, policy.Partitions, int(rt.Count)-len(added), int(rt.Count))
		}
		if err == nil {
			err = s.takeMutations(len(added))
		}
		if err != nil {
			answer.ErrorCode, answer.ErrorMessage = err.Code, err.text()
		} else {
			recs = replay(d, recs, added)
		}
		resp.Topics = append(resp.Topics, answer)
	}
	if req.ValidateOnly {
		recs = nil
	}
	return Result{Records: recs, Response: resp, Atomic: true}
}

// countAdditional returns how many partitions a request adds to existing topics.
func countAdditional(img *image.Image, req *kmsg.CreatePartitionsRequest) (total int64) {
	for i := range req.Topics {
		if t, ok := img.Topic(req.Topics[i].Topic); ok {
			total += max(int64(req.Topics[i].Count)-int64(t.NumPartitions()), 0)
		}
	}
	return total
}

func (c *Core) addPartitions(s Step, img *image.Image, rt *kmsg.CreatePartitionsRequestTopic) ([]records.Versioned, *Error) {
	t, ok := img.Topic(rt.Topic)
	if !ok {
		return nil, refuseCode(kerr.UnknownTopicOrPartition)
	}
	have := int32(t.NumPartitions())
	additional := rt.Count - have
	switch {
	case additional == 0:
		return nil, refuse(kerr.InvalidPartitions, "Topic already has %d partition(s).", have)
	case rt.Count < have:
		return nil, refuse(kerr.InvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.", rt.Topic, have, rt.Count)
	case config.IsStateTopic(t.Name):
		return nil, refuse(kerr.InvalidPartitions, "The number of partitions of %s cannot change: its coordinators would no longer find their state.", t.Name)
	case config.HoldsState(t.Name):
		return nil, refuse(kerr.InvalidPartitions, "The number of partitions of %s cannot change: brokers would no longer find the remote segments.", t.Name)
	case rt.Assignment != nil && int(additional) != len(rt.Assignment):
		return nil, refuse(kerr.InvalidReplicaAssignment, "Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", additional, len(rt.Assignment))
	}
	free := measureMemory(s, img)
	parts, err := c.morePartitions(s, img, free, t, rt, int(additional))
	if err == nil {
		err = c.checkMemory(s, free, free.countGrowth(parts))
	}
	if err != nil {
		return nil, err
	}
	var recs []records.Versioned
	for i, p := range parts {
		if !img.IsOrWasCopy(t.ID) { // the deleted topic of this name may have had this partition
			p.LeaderEpoch = c.soft.deleted.firstEpoch(t.Name)
		}
		recs = append(recs, p.Record(image.PartitionID{Topic: t.ID, Partition: have + int32(i)}, img.Features()))
	}
	return recs, nil
}

func (c *Core) morePartitions(
	s Step, img *image.Image, free freeMemory, t *image.Topic, rt *kmsg.CreatePartitionsRequestTopic, additional int,
) ([]*image.Partition, *Error) {
	first, ok := t.Partition(0)
	if !ok {
		return nil, refuse(kerr.UnknownServerError, "Invalid state: topic %s appears to have no partitions.", t.Name)
	}
	factor := len(targetOf(first))
	if factor > math.MaxInt16 {
		return nil, refuse(kerr.UnknownServerError, "Invalid replication factor %d: expected a number equal to less than %d", factor, math.MaxInt16)
	}
	if rt.Assignment == nil {
		req := placement.Request{Partitions: additional, ReplicationFactor: factor}
		for _, p := range t.Partitions() {
			req.Existing = append(req.Existing, targetOf(p))
		}
		return c.placeWithinLimits(s, img, free, req)
	}
	var out []*image.Partition
	for i, a := range rt.Assignment {
		if err := checkAssignment(img, a.Replicas, factor); err != nil {
			return nil, err
		}
		p := c.newPartition(img, a.Replicas)
		if p == nil {
			return nil, refuse(kerr.InvalidReplicaAssignment, "All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.", t.NumPartitions()+i)
		}
		out = append(out, p)
	}
	return out, nil
}

// targetOf returns the replicas that remain after any running reassignment. Their number is the partition's replication factor.
func targetOf(p *image.Partition) []int32 { return without(p.Replicas, p.Removing...) }
