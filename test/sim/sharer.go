package sim

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/share"
	"weir/internal/node/share/delivery"
)

// sharer is a member of the share group. It accepts, releases, rejects or forgets what it gets, and retries late acknowledgements.
type sharer struct {
	client
	member   string
	epoch    int32
	assigned []int32
	sessions []shareSession // by node index
}

// shareSession is what a sharer has at one broker.
type shareSession struct {
	epoch   int32            // of the next request
	unacked []map[int64]int8 // by partition and offset: the acknowledgement to send
}

func (s *shareSession) forget() {
	for _, acks := range s.unacked {
		clear(acks)
	}
}

// restart replaces the member without leaving the group, as after a crash.
func (c *sharer) restart() {
	w := c.w
	w.members++
	c.member, c.epoch, c.assigned = fmt.Sprintf("sharer-%d", w.members), 0, nil
	c.sessions = make([]shareSession, len(w.nodes))
	for i := range c.sessions {
		for range w.inputs {
			c.sessions[i].unacked = append(c.sessions[i].unacked, map[int64]int8{})
		}
	}
}

func (c *sharer) run() {
	w := c.w
	for c.restart(); ; w.pause(5, 30) {
		if w.check.shares.keepsMembersAway() {
			c.doing = "nothing until the dead letters are written"
			continue
		}
		c.heartbeat()
		for _, p := range c.assigned {
			if to, _ := w.leaderOf(w.inputs[p].id); to > 0 {
				c.poll(to, p)
			}
		}
		if w.healed {
			continue
		}
		switch w.dice.IntN(60) {
		case 0:
			c.restart()
		case 1:
			w.pause(memberMs, 3*memberMs) // longer than its session, and at times than its locks
		case 2, 3:
			c.acknowledge(w.anyNode().id, delivery.FinalEpoch, false)
		}
	}
}

// heartbeat tries once: members keep fetching while the group has no coordinator.
func (c *sharer) heartbeat() {
	to, _ := c.w.leaderOf(c.w.offsets)
	if to < 0 {
		return
	}
	req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: shareGroup, MemberID: c.member, MemberEpoch: c.epoch}
	if c.epoch == 0 {
		req.SubscribedTopicNames = []string{safeTopic}
	}
	res, ok := c.send(to, "group", req).(*kmsg.ShareGroupHeartbeatResponse)
	if !ok {
		return
	}
	switch res.ErrorCode {
	case kerr.UnknownMemberID.Code, kerr.FencedMemberEpoch.Code:
		c.epoch, c.assigned = 0, nil
	case 0:
		if c.epoch = res.MemberEpoch; res.Assignment != nil {
			c.assigned = nil
			for _, t := range res.Assignment.TopicPartitions {
				c.assigned = append(c.assigned, t.Partitions...)
			}
		}
	}
}

// poll fetches from a broker. The acknowledgements go with the next fetch, or in a request of their own.
func (c *sharer) poll(to, partition int32) {
	w, s := c.w, &c.sessions[to-1]
	req := &kmsg.ShareFetchRequest{
		Version: 2, GroupID: new(shareGroup), MemberID: &c.member, ShareSessionEpoch: s.epoch, MaxWaitMillis: 20, MinBytes: 1,
		MaxBytes: 4096, MaxRecords: int32(1 + w.dice.IntN(20)), BatchSize: 4, ShareAcquireMode: int8(w.dice.IntN(2)),
	}
	t := kmsg.ShareFetchRequestTopic{TopicID: w.inputs[0].id.Topic}
	for p, acks := range s.unacked {
		row := kmsg.ShareFetchRequestTopicPartition{Partition: int32(p)}
		if s.epoch > 0 {
			for _, a := range ackRanges(acks) {
				row.AcknowledgementBatches = append(row.AcknowledgementBatches,
					kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: a.First, LastOffset: a.Last, AcknowledgeTypes: a.Types})
			}
		}
		if row.Partition == partition || len(row.AcknowledgementBatches) > 0 {
			t.Partitions = append(t.Partitions, row)
		}
	}
	req.Topics = append(req.Topics, t)
	res, ok := c.send(to, "share", req).(*kmsg.ShareFetchResponse)
	if !ok || res.ErrorCode != 0 {
		c.loseSession(s)
		return
	}
	if s.epoch++; s.epoch > 1 {
		s.forget()
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			for _, a := range p.AcquiredRecords {
				for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
					c.decide(s.unacked[p.Partition], offset, a.DeliveryCount)
				}
			}
		}
	}
	if n := w.dice.IntN(8); n < 4 && slices.ContainsFunc(s.unacked, func(acks map[int64]int8) bool { return len(acks) > 0 }) {
		w.provoke([]part{w.inputs[partition], w.check.shares.state}[n%2].id)
		c.acknowledge(to, s.epoch, n == 0)
	}
}

func (c *sharer) decide(acks map[int64]int8, offset int64, count int16) {
	// Some records are not processed until they have reached the usual limit.
	isHard := offset%17 == 5 && count <= share.UsualDeliveries
	switch n := c.w.dice.IntN(40); {
	case isHard, n < 5 && count <= share.UsualDeliveries:
		acks[offset] = share.Release
	case n < 10:
		acks[offset] = share.Reject
	case n > 10, c.w.healed:
		acks[offset] = share.Accept
	}
}

// acknowledge sends what is unacknowledged at a broker, or with renew only extends its locks.
func (c *sharer) acknowledge(to, epoch int32, renew bool) {
	s := &c.sessions[to-1]
	req := &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: new(shareGroup), MemberID: &c.member, ShareSessionEpoch: epoch, IsRenewAck: renew,
	}
	t := kmsg.ShareAcknowledgeRequestTopic{TopicID: c.w.inputs[0].id.Topic}
	for p, acks := range s.unacked {
		row := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: int32(p)}
		for _, a := range ackRanges(acks) {
			if renew {
				a.Types = []int8{share.Renew}
			}
			row.AcknowledgementBatches = append(row.AcknowledgementBatches,
				kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: a.First, LastOffset: a.Last, AcknowledgeTypes: a.Types})
		}
		t.Partitions = append(t.Partitions, row)
	}
	req.Topics = append(req.Topics, t)
	res, ok := c.send(to, "share", req).(*kmsg.ShareAcknowledgeResponse)
	if !ok || res.ErrorCode != 0 || epoch == delivery.FinalEpoch {
		c.loseSession(s)
		return
	}
	if s.epoch++; !renew {
		s.forget()
	}
}

// loseSession sometimes keeps the acknowledgements for the next session, although they may have been applied.
func (c *sharer) loseSession(s *shareSession) {
	if s.epoch = 0; c.w.healed || c.w.dice.IntN(2) == 0 {
		s.forget()
	}
}

// ackRanges joins consecutive offsets.
func ackRanges(acks map[int64]int8) (ranges []share.Ack) {
	for _, offset := range slices.Sorted(maps.Keys(acks)) {
		if len(ranges) == 0 || ranges[len(ranges)-1].Last+1 != offset {
			ranges = append(ranges, share.Ack{First: offset})
		}
		last := &ranges[len(ranges)-1]
		last.Last, last.Types = offset, append(last.Types, acks[offset])
	}
	return ranges
}

// watchStartOffsets reads the stored start offsets from the share coordinator.
func (w *World) watchStartOffsets() {
	c, check := &sharer{client: client{w: w, lanes: -92}}, w.check.shares
	for ; ; w.pause(30, 90) {
		to, _ := w.leaderOf(check.state.id)
		if to < 0 {
			continue
		}
		t := kmsg.ReadShareGroupStateSummaryRequestTopic{TopicID: w.inputs[0].id.Topic}
		for p := range w.inputs {
			t.Partitions = append(t.Partitions, kmsg.ReadShareGroupStateSummaryRequestTopicPartition{Partition: int32(p)})
		}
		req := &kmsg.ReadShareGroupStateSummaryRequest{GroupID: shareGroup, Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{t}}
		before, current := slices.Clone(check.starts), w.check.present(check.state.id, to)
		if res, ok := c.send(to, "share", req).(*kmsg.ReadShareGroupStateSummaryResponse); ok {
			for _, p := range res.Topics[0].Partitions {
				if p.ErrorCode == 0 && current && check.reconciled(p.Partition, before[p.Partition].written) {
					check.passed(p.Partition, p.StartOffset)
				}
			}
		}
	}
}
