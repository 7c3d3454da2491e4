package sim

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// client is what asks brokers, in a task.
type client struct {
	w      *World
	lanes  int32  // names its connections
	served int32  // leader epoch of __consumer_offsets, as who answered last knows it
	doing  string // its last request, for illness
	mishap func() // nil, or what may happen to it while it waits

	refusal    string // the last one
	extraTries int    // to outlast an outage
}

// pause waits between two attempts, or two steps.
func (c *client) pause(low, high int) {
	if c.mishap != nil {
		c.mishap()
	}
	c.w.pause(low, high)
}

// ask sends a request to whoever leads a partition, until the answer is none of those
// that ask for patience, or for long: then REQUEST_TIMED_OUT.
func (c *client) ask(of image.PartitionID, kind string, req kmsg.Request) (res kmsg.Response, refused *kerr.Error) {
	return c.askEach(of, kind, func(bool) kmsg.Request { return req })
}

// askEach is ask with a request of its own for each attempt.
func (c *client) askEach(of image.PartitionID, kind string, request func(again bool) kmsg.Request) (res kmsg.Response, refused *kerr.Error) {
	w := c.w
	for try := range 25 + c.extraTries {
		if to, _ := w.leaderOf(of); to > 0 {
			if res = c.send(to, kind, request(try > 0)); res != nil && !patience[codeIn(res)] {
				return res, codeIn(res)
			}
		}
		c.pause(5, 40)
	}
	return nil, kerr.RequestTimedOut
}

// send tries once. It returns nil if there is no response.
func (c *client) send(to int32, kind string, req kmsg.Request) kmsg.Response {
	c.doing = kmsg.NameForKey(req.Key())
	a, err := c.w.wait(context.Background(), &c.w.clients, laneKey{c.lanes, to, kind}, req)
	if err != nil {
		return nil
	}
	if refused := codeIn(a.res); refused != nil {
		c.refusal = c.doing + ": " + refused.Message
		c.w.logger.Info("- refused", "client", c.lanes, "node", to, "request", c.refusal)
	}
	c.served = a.epoch
	return a.res
}

// patience: after these errors a client tries again.
var patience = map[*kerr.Error]bool{
	kerr.CoordinatorNotAvailable: true, kerr.CoordinatorLoadInProgress: true, kerr.NotCoordinator: true, kerr.ConcurrentTransactions: true,
	kerr.UnstableOffsetCommit: true, kerr.NotLeaderForPartition: true, kerr.NotEnoughReplicas: true, kerr.NotEnoughReplicasAfterAppend: true,
	kerr.RequestTimedOut: true, kerr.UnknownTopicOrPartition: true, kerr.KafkaStorageError: true, kerr.NetworkException: true,
}

// codeIn finds the first error in an answer.
func codeIn(r kmsg.Response) *kerr.Error {
	var codes []int16
	switch r := r.(type) {
	case *kmsg.InitProducerIDResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.AddOffsetsToTxnResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.EndTxnResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.JoinGroupResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.SyncGroupResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.HeartbeatResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.AddPartitionsToTxnResponse:
		codes = append(codes, r.Topics[0].Partitions[0].ErrorCode)
	case *kmsg.ProduceResponse:
		codes = append(codes, r.Topics[0].Partitions[0].ErrorCode)
	case *kmsg.TxnOffsetCommitResponse:
		for _, p := range r.Topics[0].Partitions {
			codes = append(codes, p.ErrorCode)
		}
	case *kmsg.OffsetCommitResponse:
		codes = append(codes, r.Topics[0].Partitions[0].ErrorCode)
	case *kmsg.OffsetFetchResponse:
		codes = append(codes, r.Groups[0].ErrorCode)
		for _, t := range r.Groups[0].Topics {
			for _, p := range t.Partitions {
				codes = append(codes, p.ErrorCode)
			}
		}
	}
	if i := slices.IndexFunc(codes, func(c int16) bool { return c != 0 }); i >= 0 {
		return kerr.ErrorForCode(codes[i]).(*kerr.Error)
	}
	return nil
}

// pause has a client wait.
func (w *World) pause(low, high int) {
	over := false
	w.after(w.between(low, high), func() { over = true })
	w.clients.Until(func() bool { return over })
}

// consume has a client read a partition from its leader; false: there was no answer.
func (w *World) consume(key laneKey, id image.PartitionID, offset int64, epoch int32, i partition.Isolation) (consumed, bool) {
	var got consumed
	answered, ok := false, false
	w.ask(key, func(dst *node, reply func(any)) { dst.serveConsumer(id, offset, epoch, i, reply) }, func(r any, err error) {
		got, ok = r.(consumed)
		ok, answered = ok && err == nil, true
	})
	w.clients.Until(func() bool { return answered })
	return got, ok
}

// fetchOffsets asks for committed offsets of the input; as tells which member asks, nil for none.
func (c *client) fetchOffsets(group string, partitions []int32, stable bool, as func(*kmsg.OffsetFetchRequestGroup)) ([]kmsg.OffsetFetchResponseGroupTopicPartition, *kerr.Error) {
	w := c.w
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version, req.RequireStable = 9, stable
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group, g.MemberEpoch = group, -1
	if as != nil {
		as(&g)
	}
	t := kmsg.NewOffsetFetchRequestGroupTopic()
	t.Topic, t.Partitions = safeTopic, partitions
	g.Topics = append(g.Topics, t)
	req.Groups = append(req.Groups, g)
	asked, at := w.clock.Now(), w.check.now()
	res, refused := c.ask(w.offsets, "group", req)
	if refused != nil {
		return nil, refused
	}
	rows := res.(*kmsg.OffsetFetchResponse).Groups[0].Topics[0].Partitions
	for _, p := range rows {
		w.check.offsets.checkFetched(offsetKey{group, p.Partition}, floor{offset: p.Offset, epoch: c.served, read: at, at: at, asked: asked})
	}
	return rows, nil
}

// readInput returns the offsets that one fetch brings of a partition of the input. A position that is out of range is reset.
func (c *client) readInput(p int32, position int64) (from, to int64) {
	t := c.w.check.byID[c.w.inputs[p].id]
	leader, epoch := c.w.leaderOf(t.id)
	if leader < 0 {
		return position, position
	}
	got, _ := c.w.consume(laneKey{c.lanes, leader, "consume"}, t.id, position, epoch, partition.ReadUncommitted)
	if errors.Is(got.err, kerr.OffsetOutOfRange) {
		position = min(max(position, t.deleted), t.end())
	}
	to = position
	for raw := got.raw; len(raw) > 0; {
		b, rest, err := batch.Next(raw)
		if err != nil {
			break // the last one is cut
		}
		raw, to = rest, b.NextOffset()
	}
	return position, to
}
