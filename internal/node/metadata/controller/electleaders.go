package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
	"weir/internal/node/storage/checkpoint"
)

// The election types of KIP-460.
const (
	electPreferred int8 = 0
	electUnclean   int8 = 1
)

// ElectLeaders holds the elections that an operator requests. Null topics mean every partition that needs one.
func (c *Core) ElectLeaders(s Step, req *kmsg.ElectLeadersRequest) Result {
	resp := kmsg.NewPtrElectLeadersResponse()
	resp.Version = req.Version
	batch := electionBatch{core: c, step: s, kind: req.ElectionType, written: map[checkpoint.TopicPartition]bool{}}
	topics := req.Topics
	if batch.kind != electPreferred && batch.kind != electUnclean {
		batch.refusal = refuse(kerr.InvalidRequest, "Unknown election type %d", batch.kind)
		resp.ErrorCode = batch.refusal.Code
	} else if topics == nil {
		topics = batch.wanted()
	}
	for _, topic := range topics {
		out := kmsg.ElectLeadersResponseTopic{Topic: topic.Topic}
		for _, index := range topic.Partitions {
			row := kmsg.ElectLeadersResponseTopicPartition{Partition: index}
			if err := batch.add(checkpoint.TopicPartition{Topic: topic.Topic, Partition: index}); err != nil {
				row.ErrorCode, row.ErrorMessage = err.Code, err.text()
			}
			out.Partitions = append(out.Partitions, row)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return Result{Records: batch.recs, Response: resp, Err: batch.refusal}
}

// electionBatch collects the records of one ElectLeaders request.
type electionBatch struct {
	core    *Core
	step    Step
	kind    int8
	refusal *Error // of the whole request
	written map[checkpoint.TopicPartition]bool
	recs    []records.Versioned
}

func (b *electionBatch) needed(p *image.Partition) bool {
	if b.kind == electPreferred {
		return !p.HasPreferredLeader()
	}
	return p.Leader == image.NoLeader
}

// wanted lists every topic, with those of its partitions that need the election.
func (b *electionBatch) wanted() []kmsg.ElectLeadersRequestTopic {
	var topics []kmsg.ElectLeadersRequestTopic
	for t := range b.step.Image.Topics() {
		topic := kmsg.ElectLeadersRequestTopic{Topic: t.Name}
		for index, p := range t.Partitions() {
			if b.needed(p) {
				topic.Partitions = append(topic.Partitions, index)
			}
		}
		topics = append(topics, topic)
	}
	return topics
}

// add holds the election of one partition, or returns why there is none.
func (b *electionBatch) add(name checkpoint.TopicPartition) *Error {
	if b.refusal != nil {
		return b.refusal
	}
	if b.written[name] {
		return nil
	}
	c, img, nowMs := b.core, b.step.Image, b.step.NowMs
	t, ok := img.Topic(name.Topic)
	if !ok {
		return refuse(kerr.UnknownTopicOrPartition, "No such topic as %s", name.Topic)
	}
	p, ok := t.Partition(name.Partition)
	if !ok {
		return refuse(kerr.UnknownTopicOrPartition, "No such partition as %s-%d", name.Topic, name.Partition)
	}
	if !b.needed(p) {
		return refuse(kerr.ElectionNotNeeded, textElectionNotDone)
	}
	var e event = preferredElection{}
	unclean := b.kind == electUnclean
	if unclean {
		e = uncleanElection{requested: true, winner: nobody}
	}
	v, changed := c.change(img, t, name.Partition, p, e)
	available := func(id int32) bool { return standing.IsOnline(img, p, id) }
	switch {
	case unclean && leaderIn(v) == nobody && slices.ContainsFunc(p.Replicas, available):
		c.recoveryOf(image.PartitionID{Topic: t.ID, Partition: name.Partition}, p, nowMs).forcedUntilMs = nowMs + 2*c.o.SessionTimeoutMs
		c.recoverSoon()
		return refuse(kerr.RequestTimedOut, "A live replica has not reported its log end yet; retry the election.")
	case changed:
		b.recs, b.written[name] = append(b.recs, v), true
		return nil
	case unclean:
		return refuse(kerr.EligibleLeadersNotAvailable, textNoEligible)
	}
	return refuse(kerr.PreferredLeaderNotAvailable, textNoPreferred)
}
