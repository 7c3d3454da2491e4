package controller

import (
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/invariant"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

// nobody stands for "no broker".
const nobody int32 = -1

// changeAll returns the records that one event causes in several partitions.
func (c *Core) changeAll(img *image.Image, e event, partitions []image.PartitionID) []records.Versioned {
	c.recoverSoon()
	var recs []records.Versioned
	for _, id := range partitions {
		t, ok := img.TopicByID(id.Topic)
		invariant.Check(ok, "the index names topic %s, which does not exist", id.Topic)
		p, ok := t.Partition(id.Partition)
		invariant.Check(ok, "the index names partition %s-%d, which does not exist", t.Name, id.Partition)
		if v, ok := c.change(img, t, id.Partition, p, e); ok {
			recs = append(recs, v)
		}
	}
	return recs
}

func inISR(img *image.Image, broker int32) []image.PartitionID {
	return matching(img.PartitionsOn(broker), func(p *image.Partition) bool { return slices.Contains(p.ISR, broker) })
}

func inELR(img *image.Image, broker int32) []image.PartitionID {
	return matching(img.PartitionsOn(broker), func(p *image.Partition) bool { return slices.Contains(p.ELR, broker) })
}

func matching(seq iter.Seq2[image.PartitionID, *image.Partition], want func(*image.Partition) bool) []image.PartitionID {
	var out []image.PartitionID
	for id, p := range seq {
		if want(p) {
			out = append(out, id)
		}
	}
	return out
}

func ids(seq iter.Seq2[image.PartitionID, *image.Partition]) []image.PartitionID {
	return matching(seq, func(*image.Partition) bool { return true })
}

// replay adds records to a list and shows them to a delta, for requests whose later parts must see what the earlier ones did.
func replay(d *image.Delta, recs, more []records.Versioned) []records.Versioned {
	for _, v := range more {
		err := d.Replay(v)
		invariant.Check(err == nil, "the controller made a record that cannot be replayed: %v", err)
	}
	return append(recs, more...)
}

// ElectLeaders handles the request of kafka-leader-election: preferred (type 0) or unclean (type 1), for some partitions or, with null
// topics, for all; in the latter case partitions that need no election are left out of the answer. An unclean election that has
// to compare replicas is only started, and marked REQUEST_TIMED_OUT: the driver waits for its outcome.
func (c *Core) ElectLeaders(s Step, req *kmsg.ElectLeadersRequest) Result {
	resp := kmsg.NewPtrElectLeadersResponse()
	resp.Version = req.Version
	if req.ElectionType != 0 && req.ElectionType != 1 {
		err := refuse(kerr.InvalidRequest, "Unknown election type %d", req.ElectionType)
		resp.ErrorCode = err.Code
		for _, t := range req.Topics {
			rt := kmsg.NewElectLeadersResponseTopic()
			rt.Topic = t.Topic
			for _, i := range t.Partitions {
				r := kmsg.NewElectLeadersResponseTopicPartition()
				r.Partition, r.ErrorCode, r.ErrorMessage = i, err.Code, err.text()
				rt.Partitions = append(rt.Partitions, r)
			}
			resp.Topics = append(resp.Topics, rt)
		}
		return Result{Response: resp, Err: err}
	}
	var recs []records.Versioned
	one := func(topic string, partition int32) (kmsg.ElectLeadersResponseTopicPartition, int16) {
		r := kmsg.NewElectLeadersResponseTopicPartition()
		r.Partition = partition
		v, err := c.electLeader(s, topic, partition, req.ElectionType == 0)
		if err != nil {
			r.ErrorCode, r.ErrorMessage = err.Code, err.text()
			return r, err.Code
		}
		recs = append(recs, v)
		return r, 0
	}
	if req.Topics == nil {
		for t := range s.Image.Topics() {
			rt := kmsg.NewElectLeadersResponseTopic()
			rt.Topic = t.Name
			for i := range t.Partitions() {
				if r, code := one(t.Name, i); code != kerr.ElectionNotNeeded.Code {
					rt.Partitions = append(rt.Partitions, r)
				}
			}
			resp.Topics = append(resp.Topics, rt)
		}
		return Result{Records: recs, Response: resp}
	}
	for _, t := range req.Topics {
		rt := kmsg.NewElectLeadersResponseTopic()
		rt.Topic = t.Topic
		for _, i := range t.Partitions {
			r, _ := one(t.Topic, i)
			rt.Partitions = append(rt.Partitions, r)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return Result{Records: recs, Response: resp}
}

func (c *Core) electLeader(s Step, topic string, partition int32, preferred bool) (records.Versioned, *Error) {
	img := s.Image
	t, ok := img.Topic(topic)
	if !ok {
		return records.Versioned{}, refuse(kerr.UnknownTopicOrPartition, "No such topic as %s", topic)
	}
	p, ok := t.Partition(partition)
	if !ok {
		return records.Versioned{}, refuse(kerr.UnknownTopicOrPartition, "No such partition as %s-%d", topic, partition)
	}
	if preferred && p.HasPreferredLeader() || !preferred && p.Leader != image.NoLeader {
		return records.Versioned{}, refuse(kerr.ElectionNotNeeded, textElectionNotDone)
	}
	if preferred {
		v, ok := c.change(img, t, partition, p, preferredElection{})
		if !ok {
			return v, refuse(kerr.PreferredLeaderNotAvailable, textNoPreferred)
		}
		return v, nil
	}
	v, ok := c.change(img, t, partition, p, uncleanElection{requested: true, winner: nobody})
	if leaderIn(v) == nobody && slices.ContainsFunc(p.Replicas, func(b int32) bool { return acceptable(img, p, b) }) {
		c.recoveryOf(image.PartitionID{Topic: t.ID, Partition: partition}, p, s.NowMs).forcedUntilMs = s.NowMs + 2*c.o.SessionTimeoutMs
		c.recoverSoon()
		return records.Versioned{}, refuse(kerr.RequestTimedOut, "A live replica has not reported its log end yet; retry the election.")
	}
	if !ok {
		return v, refuse(kerr.EligibleLeadersNotAvailable, textNoEligible)
	}
	return v, nil
}

// leaderIn returns the broker that a result of change names as leader, or nobody.
func leaderIn(v records.Versioned) int32 {
	if r, ok := v.Record.(*records.PartitionChangeRecord); ok && r.Leader >= 0 {
		return r.Leader
	}
	return nobody
}

// balance moves leaderships back to preferred replicas; only those of one broker unless it is nobody.
func (c *Core) balance(img *image.Image, only int32) []records.Versioned {
	var recs []records.Versioned
	for id, p := range img.Imbalanced() {
		if only != nobody && p.Replicas[0] != only || len(recs) >= maxElectionsPerTick {
			continue
		}
		t, _ := img.TopicByID(id.Topic)
		if v, ok := c.change(img, t, id.Partition, p, preferredElection{automatic: true}); ok {
			recs = append(recs, v)
		}
	}
	return recs
}

// maxElectionsPerTick bounds one batch of elections, as in Kafka.
const maxElectionsPerTick = 1000

// nextRoundMs is the pause after a full batch of elections, in which other requests get their turn.
const nextRoundMs = 10
