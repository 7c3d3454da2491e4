package quorum

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/statemachine"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/kraft/rpc"
)

// step is one call of the controller core.
type step func(s controller.Step) controller.Result

// local lets the controller of this node decide, which is active.
// statemachine.ErrNotLeader says that it no longer is: the request may or may not
// have taken effect. For direct, see controller.Step.
func (n *Node) local(ctx context.Context, req kmsg.Request, direct bool) (kmsg.Response, error) {
	if changesVoters(req) {
		return n.changeVoters(ctx, req), nil
	}
	switch q := req.(type) {
	case *kmsg.DescribeQuorumRequest:
		quorum, leads := n.Quorum()
		return n.reportTwins(rpc.DescribeQuorum(q, quorum, leads)), nil
	case *kmsg.UpdateFeaturesRequest:
		if refusal, err := n.upgradeKRaft(ctx, q); refusal != nil || err != nil {
			return refusal, err
		}
	}
	f, err := n.route(req)
	if err != nil {
		return nil, err
	}
	f, reportThrottle := n.chargeMutations(ctx, req, f)
	defer n.noteHeartbeat(req)()
	res, err := n.machine.Do(ctx, kmsg.NameForKey(req.Key()), n.write(func(s controller.Step) controller.Result {
		from, forClient := clientOf(ctx)
		if forClient {
			s.Client = from.describe().String()
		}
		s.Direct, s.Forwarded, s.Principal = direct, forClient && !direct, principalOf(ctx)
		return f(s)
	}))
	if err != nil {
		return nil, err
	}
	if q, ok := req.(*kmsg.ElectLeadersRequest); ok {
		n.awaitElections(ctx, q, res.(*kmsg.ElectLeadersResponse))
	}
	reportThrottle(res.(kmsg.Response))
	return res.(kmsg.Response), nil
}

// Here is the controller of this node alone: what controller listeners ask.
type Here struct{ n *Node }

// Here is the controller of this node alone.
func (n *Node) Here() Here { return Here{n} }

// Do decides when this node is the active controller, and is a
// *NotControllerError at once when it is not.
func (h Here) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if changesVoters(req) {
		return h.n.changeVoters(ctx, req), nil
	}
	if !h.n.Active() {
		leader := h.n.Leader().ID
		if leader == h.n.o.NodeID { // leads, and has not caught up yet
			leader = kraft.None
		}
		return nil, &NotControllerError{Leader: leader}
	}
	_, direct := originOf(ctx) // set for a client's own request, not for one inside an Envelope
	return h.n.local(ctx, req, direct)
}

// route finds the core's method for a request.
func (n *Node) route(req kmsg.Request) (step, error) {
	c := n.o.Core
	switch q := req.(type) {
	case *kmsg.CreateTopicsRequest:
		return func(s controller.Step) controller.Result { return c.CreateTopics(s, q) }, nil
	case *kmsg.DeleteTopicsRequest:
		return func(s controller.Step) controller.Result { return c.DeleteTopics(s, q) }, nil
	case *kmsg.CreatePartitionsRequest:
		return func(s controller.Step) controller.Result { return c.CreatePartitions(s, q) }, nil
	case *kmsg.AlterConfigsRequest:
		return func(s controller.Step) controller.Result { return c.AlterConfigs(s, q) }, nil
	case *kmsg.IncrementalAlterConfigsRequest:
		return func(s controller.Step) controller.Result { return c.IncrementalAlterConfigs(s, q) }, nil
	case *kmsg.UpdateFeaturesRequest:
		return n.updateFeatures(q), nil
	case *kmsg.ElectLeadersRequest:
		return func(s controller.Step) controller.Result { return c.ElectLeaders(s, q) }, nil
	case *kmsg.AlterPartitionAssignmentsRequest:
		return func(s controller.Step) controller.Result { return c.AlterPartitionReassignments(s, q) }, nil
	case *kmsg.ListPartitionReassignmentsRequest:
		return func(s controller.Step) controller.Result { return c.ListPartitionReassignments(s, q) }, nil
	case *kmsg.AlterPartitionRequest:
		return func(s controller.Step) controller.Result { return c.AlterPartition(s, q) }, nil
	case *kmsg.FetchRequest:
		return func(s controller.Step) controller.Result { return c.TakeLogEnds(s, q) }, nil
	case *kmsg.AllocateProducerIDsRequest:
		return func(s controller.Step) controller.Result { return c.AllocateProducerIDs(s, q) }, nil
	case *kmsg.BrokerRegistrationRequest:
		return func(s controller.Step) controller.Result { return c.RegisterBroker(s, q) }, nil
	case *kmsg.BrokerHeartbeatRequest:
		return func(s controller.Step) controller.Result { return c.Heartbeat(s, q) }, nil
	case *kmsg.UnregisterBrokerRequest:
		return func(s controller.Step) controller.Result { return c.UnregisterBroker(s, q) }, nil
	case *kmsg.UnregisterControllerRequest:
		return func(s controller.Step) controller.Result { return c.UnregisterController(s, q) }, nil
	case *kmsg.AssignReplicasToDirsRequest:
		return func(s controller.Step) controller.Result { return c.AssignReplicasToDirs(s, q) }, nil
	case *kmsg.ControllerRegistrationRequest:
		return func(s controller.Step) controller.Result { return c.RegisterController(s, q) }, nil
	case *kmsg.CreateACLsRequest:
		return func(s controller.Step) controller.Result { return c.CreateACLs(s, q) }, nil
	case *kmsg.DeleteACLsRequest:
		return func(s controller.Step) controller.Result { return c.DeleteACLs(s, q) }, nil
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		return func(s controller.Step) controller.Result { return c.AlterUserScramCredentials(s, q) }, nil
	case *kmsg.AlterClientQuotasRequest:
		return func(s controller.Step) controller.Result { return c.AlterClientQuotas(s, q) }, nil
	case *kmsg.CreateDelegationTokenRequest:
		return func(s controller.Step) controller.Result { return c.CreateDelegationToken(s, q) }, nil
	case *kmsg.RenewDelegationTokenRequest:
		return func(s controller.Step) controller.Result { return c.RenewDelegationToken(s, q) }, nil
	case *kmsg.ExpireDelegationTokenRequest:
		return func(s controller.Step) controller.Result { return c.ExpireDelegationToken(s, q) }, nil
	}
	return nil, fmt.Errorf("BUG: the controller has no method for %s", kmsg.NameForKey(req.Key()))
}

func (n *Node) updateFeatures(q *kmsg.UpdateFeaturesRequest) step {
	return func(s controller.Step) controller.Result { return n.o.Core.UpdateFeatures(s, q) }
}

// write makes a state machine write of a step, and plans the next tick.
func (n *Node) write(f step) statemachine.Write[*image.Image, records.Versioned] {
	return func(v statemachine.View[*image.Image]) (statemachine.Result[records.Versioned], error) {
		set, level := n.o.Log.Voters()
		q := controller.Quorum{KRaftVersion: level}
		for _, voter := range set.Voters() {
			q.Voters = append(q.Voters, voter.ID)
		}
		n.o.Core.DiscountPause(n.tickDueMs, clock.Millis(v.Now))
		r := f(controller.Step{
			NowMs: clock.Millis(v.Now), WallMs: v.Now.UnixMilli(), Rand: n.o.Rand, Image: v.State, NextOffset: v.NextOffset, Quorum: q,
			ClockLagMs: v.Now.UnixMilli() - n.o.ClockGuard.Bounds().DeletionMs(v.Now),
		})
		if n.o.Log.DiskFull() && !slices.ContainsFunc(r.Records, changesState) {
			r.Records = nil // the reserve is for records that free space
		}
		controller.ReviewSettings(v.State, &r)
		r.Records = n.o.Core.WithFormerSettings(v.State, r.Records)
		r.Records = n.o.Core.WithMinimums(v.State, r.Records)
		r.Records = v.State.WithLosses(r.Records, v.Now.UnixMilli())
		size, err := encodedSize(r.Records)
		if err == nil && r.Response != nil {
			err = checkReplay(v.State, r.Records)
		}
		if err != nil {
			n.o.Logger.Error("refusing a change whose records are invalid", "err", err)
			n.planTick(v.Now)
			return statemachine.Result[records.Versioned]{}, err
		}
		for _, note := range r.Notes {
			n.o.Logger.Info(note)
		}
		for _, warning := range r.Warnings {
			n.o.Logger.Warn(warning)
		}
		for _, p := range r.Probes {
			n.probe(p, logend.NewQuery(p.Partitions))
		}
		n.driveBalancer(r)
		n.tellUnclean(r, v.State)
		n.planTick(v.Now)
		recs, atomic := n.together(r, size, v.State)
		return statemachine.Result[records.Versioned]{Records: recs, Response: r.Response, Atomic: atomic}, nil
	}
}

func changesState(v records.Versioned) bool {
	_, idle := v.Record.(*records.NoOpRecord)
	return !idle
}

// tellUnclean counts and logs the elections among records that may lose what was
// acknowledged. The new leader tells how far its log reaches.
func (n *Node) tellUnclean(res controller.Result, img *image.Image) {
	for _, v := range res.Records {
		r, ok := v.Record.(*records.PartitionChangeRecord)
		if !ok || r.LeaderRecoveryState != 1 || r.Leader < 0 {
			continue
		}
		id := image.PartitionID{Topic: r.TopicID, Partition: r.PartitionID}
		p := img.Partition(id)
		n.unclean.Add(1)
		if p == nil || len(p.Replicas) == 1 || slices.Contains(res.Compared, id) {
			continue // no replica has more than the new leader
		}
		name := r.TopicID.String()
		if t, ok := img.TopicByID(r.TopicID); ok {
			name = t.Name
		}
		n.o.Logger.Warn("unclean leader election: acknowledged records may be lost",
			"partition", fmt.Sprintf("%s-%d", name, r.PartitionID), "leader", r.Leader, "last_known_leader", p.LastKnownELR)
	}
}

// UncleanElections counts the elections decided here that may have lost records.
func (n *Node) UncleanElections() int64 { return n.unclean.Load() }

// together keeps records that must become visible together in one batch, or,
// when they do not fit, between the marks of a metadata transaction (KIP-868).
func (n *Node) together(r controller.Result, size int, img *image.Image) (recs []records.Versioned, atomic bool) {
	if !r.Atomic || len(r.Records) < 2 || size <= n.o.AtomicBytes || !img.Features().Transactions() || img.InTransaction() {
		return r.Records, r.Atomic
	}
	begin, end := records.NewBeginTransactionRecord(), records.NewEndTransactionRecord()
	recs = append(make([]records.Versioned, 0, len(r.Records)+2), records.Versioned{Record: &begin})
	return append(append(recs, r.Records...), records.Versioned{Record: &end}), false
}

// checkReplay tries the records of a request before they are written. One that does not apply would stop every node that reads
// it from the log, at every start.
func checkReplay(img *image.Image, recs []records.Versioned) error {
	if len(recs) == 0 {
		return nil
	}
	d := image.NewDelta(img)
	for _, v := range recs {
		if err := d.Replay(v); err != nil {
			return err
		}
	}
	return nil
}

// encodedSize returns the space that records take in a batch, or a *records.EncodeError if one cannot be written.
func encodedSize(recs []records.Versioned) (size int, err error) {
	err = records.TryEncode(func() {
		var scratch []byte
		for _, v := range recs {
			scratch = records.AppendMetadata(scratch[:0], v)
			size += len(scratch) + 16
		}
	})
	return size, err
}

// activate is the first write of a leadership.
func (n *Node) activate(v statemachine.View[*image.Image]) (statemachine.Result[records.Versioned], error) {
	n.o.Logger.Info("became the active controller", "epoch", v.Epoch, "offset", v.NextOffset)
	n.announce()
	if n.o.Activated != nil {
		n.o.Activated()
	}
	return n.write(n.o.Core.Activate)(v)
}

// planTick sets the timer for what the core has to do next.
func (n *Node) planTick(now time.Time) {
	next := n.o.Core.NextTick()
	n.tickDueMs = max(next, clock.Millis(now))
	if next == math.MaxInt64 {
		n.machine.Cancel(tickTimer)
		return
	}
	n.machine.After(tickTimer, max(time.Duration(next-clock.Millis(now))*time.Millisecond, 0), n.write(n.o.Core.Tick))
}

const tickTimer = "tick"

// FenceDead fences brokers whose processes have ended as the
// active controller. statemachine.ErrNotLeader: this node is not it.
func (n *Node) FenceDead(ctx context.Context, dead []controller.BrokerRef) error {
	for len(dead) > 0 {
		count := countFenceable(n.images.Image(), dead, func(b controller.BrokerRef) int32 { return b.ID })
		group := dead[:count]
		fence := func(s controller.Step) controller.Result { return n.o.Core.FenceDead(s, group) }
		if _, err := n.machine.Do(ctx, "FenceDead", n.write(fence)); err != nil {
			return err
		}
		dead = dead[count:]
	}
	return nil
}

// countFenceable returns how many of the first brokers one write may fence.
func countFenceable[B any](img *image.Image, brokers []B, id func(B) int32) int {
	replicas := 0
	for i, b := range brokers {
		if replicas >= controller.FencedReplicasPerWrite {
			return i
		}
		replicas += img.NumReplicasOn(id(b))
	}
	return len(brokers)
}
