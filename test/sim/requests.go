package sim

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// answer is a broker's response.
type answer struct {
	res   kmsg.Response
	epoch int32 // of the leader of __consumer_offsets, as the node knows it
}

// request sends req to a broker's handler. The caller must not change req afterwards.
func (w *World) request(key laneKey, req kmsg.Request, then func(answer, error)) *call {
	return w.ask(key, func(dst *node, reply func(any)) {
		dst.tasks.Go(func() { reply(dst.serve(req)) })
	}, func(res any, err error) {
		a, _ := res.(answer)
		if err == nil && a.res == nil {
			err = errCut
		}
		then(a, err)
	})
}

// wait has a task ask a node and wait for the answer.
func (w *World) wait(ctx context.Context, ts *tasks, key laneKey, req kmsg.Request) (a answer, err error) {
	answered := false
	w.request(key, overWire(req), func(got answer, failed error) { a, err, answered = got, failed, true })
	ts.Until(func() bool { return answered || ctx.Err() != nil })
	if !answered {
		err = context.Cause(ctx)
	}
	return a, err
}

// overWire is a request as it will arrive: a copy, with what its version has.
func overWire(req kmsg.Request) kmsg.Request {
	got := kmsg.RequestForKey(req.Key())
	got.SetVersion(req.GetVersion())
	if err := got.ReadFrom(req.AppendTo(nil)); err != nil {
		panic("BUG: a request that cannot be read: " + err.Error())
	}
	return got
}

// serve handles a request in a task and checks what a coordinator acknowledges.
func (n *node) serve(req kmsg.Request) answer {
	if !n.w.set.coordinated() {
		return answer{res: n.handle(req)}
	}
	if n.w.check.shares != nil {
		return answer{res: n.w.check.shares.serve(n, req)}
	}
	defer n.w.check.offsets.noteCommits(n, req)()
	arrived := n.w.check.now()
	var from int64
	written := n.w.check.writtenBy(req)
	if written != nil {
		from, n.writer = written.end(), n.tasks.running
	}
	a := answer{res: n.handle(req), epoch: -1}
	n.writer = nil
	if written != nil && a.res != nil && codeIn(a.res) == nil && !written.lostSince(arrived) {
		n.w.check.ackedWrite(n, written, req, from)
	}
	if r, err := n.replicas.Replica(n.w.offsets.Topic, 0); err == nil {
		a.epoch = r.Status().LeaderEpoch
	}
	return a
}

// handle passes a client's request to the broker's listener. It returns nil if that closes the connection.
func (n *node) handle(req kmsg.Request) kmsg.Response {
	s, h := n.servers[brokerPort], wire.Header{Key: req.Key(), Version: req.GetVersion(), ClientID: new("sim")}
	res := s.handle(s.clientConn, h, req.AppendTo(nil))
	if m, ok := res.(wire.Message); ok {
		return m.Response
	}
	frame := n.w.encode(h, res)
	if frame == nil {
		return nil
	}
	decoded := req.ResponseKind()
	_, body, err := wire.ParseResponseHeader(frame[sizeLen:], h.Key, h.Version)
	n.w.must(errors.Join(err, decoded.ReadFrom(body)))
	return decoded
}

// serveController passes an operator's request to the node's controller. The operator looks at its effect.
func (n *node) serveController(req kmsg.Request, reply func(any)) {
	n.tasks.Go(func() {
		_, err := n.q.Here().Do(context.Background(), req)
		reply(err)
	})
}

type abortedTxn = kmsg.FetchResponseTopicPartitionAbortedTransaction

// consumed is the answer to a consumer.
type consumed struct {
	raw     []byte
	aborted []abortedTxn
	latest  int64 // ListOffsets(latest); -1 not available
	err     error
}

// serveConsumer handles a consumer's ListOffsets and Fetch, which travel together.
func (n *node) serveConsumer(id image.PartitionID, offset int64, epoch int32, isolation partition.Isolation, reply func(any)) {
	list, fetch := kmsg.NewPtrListOffsetsRequest(), kmsg.NewPtrFetchRequest()
	list.Version, list.ReplicaID, list.IsolationLevel = list.MaxVersion(), -1, int8(isolation)
	list.Topics = []kmsg.ListOffsetsRequestTopic{{
		Topic:      n.w.check.byID[id].topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: id.Partition, CurrentLeaderEpoch: epoch, Timestamp: -1}},
	}}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = id.Partition, epoch, offset, 4096
	fetch.Version, fetch.IsolationLevel = fetch.MaxVersion(), int8(isolation)
	fetch.Topics = []kmsg.FetchRequestTopic{{TopicID: id.Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	n.tasks.Go(func() {
		out := consumed{latest: n.handle(list).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset, err: errCut}
		if res, ok := n.handle(fetch).(*kmsg.FetchResponse); ok {
			row := &res.Topics[0].Partitions[0]
			out.raw, out.aborted, out.err = row.RecordBatches, row.AbortedTransactions, kerr.ErrorForCode(row.ErrorCode)
		}
		reply(out)
	})
}
