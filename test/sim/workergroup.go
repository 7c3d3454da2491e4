package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/txn"
)

// join makes the worker a member of the group and gives it partitions.
func (c *worker) join() bool {
	for c.is != txn.NoIdentity() {
		var refused *kerr.Error
		if c.modern {
			refused = c.joinConsumer()
		} else {
			refused = c.joinClassic()
		}
		switch refused {
		case nil:
			return true
		case kerr.MemberIDRequired, kerr.RebalanceInProgress:
			continue
		case kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.UnreleasedInstanceID, kerr.GroupIDNotFound: // the last: after a downgrade
			c.member, c.epoch, c.owned = "", 0, nil
		}
		c.pause(5, 30)
	}
	return false
}

// joinClassic is a rebalance: all join, one assigns.
func (c *worker) joinClassic() *kerr.Error {
	w := c.w
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version, req.Group, req.MemberID, req.ProtocolType = 9, workers, c.member, "consumer"
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = memberMs, memberMs
	p := kmsg.NewJoinGroupRequestProtocol()
	subscription := kmsg.NewConsumerMemberMetadata()
	subscription.Topics = []string{safeTopic}
	p.Name, p.Metadata = "range", subscription.AppendTo(nil)
	req.Protocols = append(req.Protocols, p)
	res, refused := c.ask(w.offsets, joinKind, req)
	r, ok := res.(*kmsg.JoinGroupResponse)
	if !ok {
		return refused
	}
	if refused != nil {
		if refused == kerr.MemberIDRequired {
			c.member = r.MemberID
		}
		return refused
	}
	c.member, c.epoch = r.MemberID, r.Generation
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Version, sync.Group, sync.MemberID, sync.Generation = 5, workers, c.member, c.epoch
	sync.ProtocolType, sync.Protocol = r.ProtocolType, r.Protocol
	if r.LeaderID == c.member && !r.SkipAssignment {
		sync.GroupAssignment = assign(r.Members, len(w.inputs))
	}
	res, refused = c.ask(w.offsets, joinKind, sync)
	if refused != nil {
		return refused
	}
	var got kmsg.ConsumerMemberAssignment
	raw := res.(*kmsg.SyncGroupResponse).MemberAssignment
	if err := got.ReadFrom(raw); err != nil && len(raw) > 0 {
		w.fail("%s: an assignment that cannot be read: %v", c.id(), err)
		return kerr.UnknownServerError
	}
	c.owned = nil
	for _, t := range got.Topics {
		c.owned = append(c.owned, t.Partitions...)
	}
	return nil
}

// assign deals the partitions out to the members.
func assign(members []kmsg.JoinGroupResponseMember, partitions int) (out []kmsg.SyncGroupRequestGroupAssignment) {
	slices.SortFunc(members, func(a, b kmsg.JoinGroupResponseMember) int { return cmp.Compare(a.MemberID, b.MemberID) })
	for i, m := range members {
		a := kmsg.NewConsumerMemberAssignment()
		t := kmsg.NewConsumerMemberAssignmentTopic()
		t.Topic = safeTopic
		for p := i; p < partitions; p += len(members) {
			t.Partitions = append(t.Partitions, int32(p))
		}
		if len(t.Partitions) > 0 {
			a.Topics = append(a.Topics, t)
		}
		row := kmsg.NewSyncGroupRequestGroupAssignment()
		row.MemberID, row.MemberAssignment = m.MemberID, a.AppendTo(nil)
		out = append(out, row)
	}
	return out
}

// joinConsumer reconciles with the coordinator (KIP-848): it tells what the member owns
// until there is nothing new.
func (c *worker) joinConsumer() *kerr.Error {
	for {
		had := c.epoch
		changed, refused := c.beatConsumer(true)
		if refused != nil {
			return refused
		}
		if !changed && had > 0 {
			return nil
		}
	}
}

// beatConsumer is one heartbeat; with tell it names the partitions that the member owns.
// changed: it is to own others.
func (c *worker) beatConsumer(tell bool) (changed bool, refused *kerr.Error) {
	w := c.w
	if c.member == "" {
		w.members++
		c.member, c.epoch = fmt.Sprintf("member-%d", w.members), 0
	}
	if c.epoch == 0 {
		c.owned = nil
	}
	res, refused := c.askEach(w.offsets, "group", func(again bool) kmsg.Request {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, workers, c.member, c.epoch
		if whole := again || c.epoch == 0; whole { // an answer that was lost may have had an assignment
			req.RebalanceTimeoutMillis, req.SubscribedTopicNames = memberMs, []string{safeTopic}
		} else if !tell {
			return req
		}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if len(c.owned) > 0 {
			t := kmsg.NewConsumerGroupHeartbeatRequestTopic()
			t.TopicID, t.Partitions = w.inputs[0].id.Topic, c.owned
			req.Topics = append(req.Topics, t)
		}
		return req
	})
	if refused != nil {
		return false, refused
	}
	r := res.(*kmsg.ConsumerGroupHeartbeatResponse)
	c.epoch = r.MemberEpoch
	if r.Assignment == nil {
		return false, nil
	}
	var now []int32
	for _, t := range r.Assignment.Topics {
		now = append(now, t.Partitions...)
	}
	slices.Sort(now)
	changed = !slices.Equal(now, c.owned)
	c.owned = now
	return changed, nil
}

// beat keeps the membership. False: the worker has to join again.
func (c *worker) beat() bool {
	if c.modern {
		changed, refused := c.beatConsumer(false)
		if refused != nil {
			c.member, c.epoch, c.owned = "", 0, nil
		}
		return !changed && refused == nil
	}
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.Generation = 4, workers, c.member, c.epoch
	_, refused := c.ask(c.w.offsets, "group", req)
	if refused == kerr.UnknownMemberID {
		c.member = ""
	}
	return refused == nil
}

// position finds where the group has come to in the partitions that the worker owns.
func (c *worker) position() bool {
	c.next, c.positioned = map[int32]int64{}, c.w.check.now()
	if len(c.owned) == 0 {
		return true
	}
	joined := c.served
	rows, refused := c.fetchOffsets(workers, c.owned, true, c.asMember)
	for _, p := range rows {
		c.next[p.Partition] = max(p.Offset, 0)
	}
	return refused == nil && c.served >= joined // a real member asks only the coordinator that it has joined
}

// asMember names the member that asks for offsets, which KIP-848 wants to know.
func (c *worker) asMember(g *kmsg.OffsetFetchRequestGroup) {
	if c.modern {
		g.MemberID, g.MemberEpoch = &c.member, c.epoch
	}
}
