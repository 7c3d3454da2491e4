package sim

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/api"
	"weir/internal/base/clock"
	"weir/internal/base/vfs"
	"weir/internal/coordinator/group/classic"
	"weir/internal/metadata/image"
	"weir/internal/metadata/kraft"
	"weir/internal/protocol/wire"
	"weir/internal/replication/partition"
)

// bytesOf reads regions and lets go of them.
func (n *node) bytesOf(regions []vfs.Region) (raw []byte) {
	for _, r := range regions {
		var err error
		if raw, err = r.AppendTo(raw); err != nil && !n.faulty && !n.metadataFlipped {
			n.w.fail("node %d: reading a region: %v", n.id, err)
		}
		r.Release()
	}
	return raw
}

func (n *node) serveQuorum(from int32, body kraft.RequestBody, reply func(any)) {
	n.log.Request(from, body, func(res kraft.ResponseBody, regions []vfs.Region) {
		if f, ok := res.(kraft.FetchResponse); ok {
			f.Records = n.bytesOf(regions)
			n.tempt(f.Records)
			n.hasten(f.Records)
			res = f
		}
		if v, ok := res.(kraft.VoteResponse); ok && v.Granted {
			n.w.check.voted(n, body.(kraft.VoteRequest))
		}
		if n.doomed != n.run {
			reply(res)
		}
	})
}

func (n *node) serveController(req kmsg.Request, reply func(any)) {
	if !n.q.Active() {
		reply(nil)
		return
	}
	n.q.Submit(req, func(res kmsg.Response, err error) {
		if err != nil {
			reply(nil)
			return
		}
		if r, ok := res.(*kmsg.AlterPartitionResponse); ok {
			n.w.check.altered(req.(*kmsg.AlterPartitionRequest), r)
		}
		reply(res)
	})
}

// openHandlers wires the handlers of package api as a broker does.
func (n *node) openHandlers() {
	wiring := api.Node{
		NodeID:        n.id,
		Images:        steppedImages{n},
		Replicas:      n.replicas,
		Configs:       n.replicas,
		Followers:     n.watchdog,
		LogDirs:       n.replicas,
		KRaft:         func() int16 { return 0 },
		Starts:        n.replicas,
		Remote:        n.tiering.reader,
		Clock:         n.clock,
		Buffers:       n.w.batches,
		Logger:        n.logger,
		FetchMaxBytes: 1 << 20,
		SessionSlots:  n.w.set.SessionSlots,
		TxnBackoff:    10 * time.Millisecond,
		TxnBackoffMax: 50 * time.Millisecond,
	}
	if n.w.set.Storage {
		wiring.Markers = &api.Markers{Images: wiring.Images, Replicas: n.replicas, Timeout: requestMs * 2 / 3 * time.Millisecond, Clock: n.clock}
	}
	if c := n.coordinators; c != nil {
		c.markers.Replicas = n.replicas
		wiring.Groups, wiring.Txns, wiring.Markers = c.groups, c.txns, c.markers
		wiring.ShareState, wiring.Delivery = c.shareState, c.delivery
	}
	if n.w.set.Mirrored {
		n.wireMirroring(&wiring)
	}
	n.handlers = map[kmsg.Key]api.Handler{}
	for _, h := range wiring.BrokerTable().Handlers() {
		n.handlers[h.Key()] = h
	}
}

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

// handle runs the request's handler. It returns nil if that closes the connection.
func (n *node) handle(req kmsg.Request) kmsg.Response {
	ctx, from := context.Background(), classic.Client{ID: "sim", Host: "/sim"}
	switch q := req.(type) { // their handlers need the socket's address
	case *kmsg.JoinGroupRequest:
		return n.coordinators.groups.Join(ctx, q, from)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return n.coordinators.groups.ConsumerHeartbeat(ctx, q, from)
	case *kmsg.ShareGroupHeartbeatRequest:
		res, refused := n.coordinators.groups.ShareHeartbeat(ctx, q, from)
		if refused != nil {
			return &kmsg.ShareGroupHeartbeatResponse{ErrorCode: refused.Kind.Code}
		}
		return res
	}
	res := n.handlers[kmsg.Key(req.Key())].Handle(ctx, &api.Call{Conn: &n.w.conn}, req)
	if p, ok := res.(wire.Pending); ok {
		late, stop := clock.After(n.clock, p.Deadline.Sub(n.clock.Now()))
		clock.Select(ctx, n.clock, p.Done, late, nil)
		stop()
		res = p.Finish()
	}
	switch r := res.(type) {
	case wire.Message:
		return r.Response
	case *wire.FetchResponse:
		return n.transmit(r, &kmsg.FetchResponse{Version: r.Version})
	case *wire.ShareFetchResponse:
		return n.transmit(r, &kmsg.ShareFetchResponse{Version: r.Body.Version})
	}
	return nil
}

// transmit encodes a fetch response and decodes it as its receiver does. It returns nil if the records cannot be read
// any more, because the log was truncated meanwhile.
func (n *node) transmit(r wire.RegionResponse, res kmsg.Response) kmsg.Response {
	headerLen := 8 // size and correlation id
	if res.IsFlexible() {
		headerLen++ // no tagged fields
	}
	defer r.Release()
	g := &n.w.frame
	n.w.must(r.Encode(g, wire.Header{Key: res.Key(), Version: res.GetVersion()}))
	raw, at := make([]byte, 0, g.Size), headerLen
	for _, p := range g.Parts {
		raw, at = append(append(raw, g.Buf[at:p.Meta]...), p.Bytes...), p.Meta
		if p.Region.N > 0 {
			var err error
			if raw, err = p.Region.AppendTo(raw); err != nil {
				return nil
			}
		}
	}
	n.w.must(res.ReadFrom(append(raw, g.Buf[at:]...)))
	return res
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
