package sim

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/api"
	"weir/internal/base/clock"
	"weir/internal/coordinator"
	"weir/internal/coordinator/group"
	"weir/internal/coordinator/group/classic"
	kip848 "weir/internal/coordinator/group/consumer"
	"weir/internal/coordinator/txn"
	"weir/internal/coordinator/txns"
	"weir/internal/metadata/image"
	"weir/internal/network"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/wire"
	"weir/internal/replication"
	"weir/internal/replication/partition"
)

// coordinators are those of groups and transactions on one broker, and the handlers of
// package api that lead to them.
type coordinators struct {
	clock    *processClock
	groups   *coordinator.Groups
	txns     *txns.Coordinator
	markers  *api.Markers
	handlers map[kmsg.Key]api.Handler
}

// openCoordinators makes what package broker makes in groups.go and txns.go.
func (n *node) openCoordinators() *coordinators {
	w := n.w
	c := &coordinators{clock: &processClock{tasks: &n.tasks, n: n, run: n.run}, handlers: map[kmsg.Key]api.Handler{}}
	images := n.q.Images()
	buffers := new(batch.Pool)
	c.markers = &api.Markers{Images: images, Timeout: requestMs * time.Millisecond, Clock: c.clock}
	c.txns = txns.New(txns.Options{
		Config: &txn.Config{MaxTimeout: time.Minute, AbortEvery: 50 * time.Millisecond, Expiration: time.Hour, ExpireEvery: time.Hour},
		NodeID: n.id, Partitions: 1, LoadBuffer: 300, Timeout: requestMs * time.Millisecond, Image: images.Image,
		NewID: func(context.Context) (int64, error) {
			w.producerID++
			return w.producerID, nil
		},
		Connect: func(to int32, who string) txns.Node { return link{n, to, who} },
		Write:   c.markers.Write,
		Buffers: buffers, Clock: c.clock, Logger: n.logger,
	})
	c.groups = coordinator.NewGroups(coordinator.GroupsOptions{
		Config: &group.Config{
			Classic:    classic.Config{MaxSize: 100, InitialDelay: 20 * time.Millisecond},
			MinSession: time.Millisecond, MaxSession: time.Minute, Retention: time.Hour, CheckEvery: time.Hour, MaxMetadata: 4096,
			Consumer: kip848.Config{MaxSize: 100, ClassicMaxSize: 100, Assignors: []string{"uniform", "range"}, Upgrade: true, Downgrade: true, RegexRefresh: time.Hour},
			Settings: func(*image.Image, string) kip848.Settings {
				return kip848.Settings{Session: memberMs * time.Millisecond, Heartbeat: memberMs / 5 * time.Millisecond}
			},
		},
		Partitions: 1, Timeout: requestMs * time.Millisecond, LoadBuffer: 300, Image: images.Image, Txns: c.txns,
		Buffers: buffers, Clock: c.clock, Rand: w.dice.Split(), Logger: n.logger,
	})
	c.markers.Groups = c.groups
	return c
}

// serve makes the handlers, once there are replicas.
func (c *coordinators) serve(images api.Images, replicas *replication.Manager) {
	c.markers.Replicas = replicas
	for _, h := range []api.Handler{
		&api.SyncGroup{Groups: c.groups}, &api.Heartbeat{Groups: c.groups}, &api.LeaveGroup{Groups: c.groups},
		&api.OffsetCommit{Images: images, Groups: c.groups}, &api.OffsetFetch{Images: images, Groups: c.groups},
		&api.InitProducerID{Txns: c.txns}, &api.AddPartitionsToTxn{Images: images, Txns: c.txns, Clock: c.clock},
		&api.AddOffsetsToTxn{Txns: c.txns, Groups: c.groups}, &api.EndTxn{Txns: c.txns},
		&api.TxnOffsetCommit{Images: images, Groups: c.groups, Configs: replicas}, &api.WriteTxnMarkers{Markers: c.markers},
		&api.Produce{Images: images, Replicas: replicas, Clock: c.clock, Verification: api.Verification{
			Txns: c.txns, Configs: replicas, Backoff: 10 * time.Millisecond, BackoffMax: 50 * time.Millisecond, Clock: c.clock,
		}},
	} {
		c.handlers[h.Key()] = h
	}
}

// Leads and LeadsNot are replication.Leaderships'.
func (c *coordinators) Leads(r *partition.Replica, epoch int32) {
	c.groups.Leads(r, epoch)
	c.txns.Leads(r, epoch)
}

// LeadsNot ends what Leads began.
func (c *coordinators) LeadsNot(r *partition.Replica) {
	c.groups.LeadsNot(r)
	c.txns.LeadsNot(r)
}

// serveClient has a task of the node answer a request.
func (n *node) serveClient(req kmsg.Request, reply func(any)) {
	n.tasks.Go(func() {
		a := answer{res: n.coordinators.handle(req), epoch: -1}
		if r, err := n.replicas.Replica(n.w.offsets.Topic, 0); err == nil {
			a.epoch = r.Status().LeaderEpoch
		}
		reply(a)
	})
}

// answer is one to a client, or to another broker's coordinator.
type answer struct {
	res   kmsg.Response
	epoch int32 // of the leader of __consumer_offsets, as the node knows it
}

func (c *coordinators) handle(req kmsg.Request) kmsg.Response {
	ctx, from := context.Background(), classic.Client{ID: "sim", Host: "/sim"}
	switch q := req.(type) { // whose handlers ask the connection where it comes from
	case *kmsg.JoinGroupRequest:
		return c.groups.Join(ctx, q, from)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return c.groups.ConsumerHeartbeat(ctx, q, from)
	}
	res := c.handlers[kmsg.Key(req.Key())].Handle(ctx, &api.Call{Conn: &network.Conn{}}, req)
	if p, ok := res.(wire.Pending); ok {
		if _, err := clock.Receive(ctx, c.clock, p.Done, nil); err != nil {
			return nil
		}
		res = p.Finish()
	}
	if m, ok := res.(wire.Message); ok {
		return m.Response
	}
	return nil // the connection is closed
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

// link is a connection to another broker.
type link struct {
	n   *node
	to  int32
	who string
}

// Do is txns.Node's.
func (l link) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	req.SetVersion(req.MaxVersion())
	if q, ok := req.(*kmsg.WriteTxnMarkersRequest); ok {
		for _, m := range q.Markers {
			l.n.w.check.sendsMarker(l.n, m)
		}
	}
	a, err := l.n.w.wait(ctx, &l.n.tasks, laneKey{l.n.id, l.to, l.who}, req)
	return a.res, err
}

// Close is txns.Node's.
func (link) Close() {}

// wait has a task ask a node and wait for the answer.
func (w *World) wait(ctx context.Context, ts *tasks, key laneKey, req kmsg.Request) (a answer, err error) {
	answered, sent := false, overWire(req)
	w.ask(key, func(dst *node, reply func(any)) { dst.serveClient(sent, reply) }, func(r any, failed error) {
		a, _ = r.(answer)
		if err = failed; err == nil && a.res == nil {
			err = errCut
		}
		answered = true
	})
	ts.Until(func() bool { return answered || ctx.Err() != nil })
	if !answered {
		err = context.Cause(ctx)
	}
	return a, err
}
