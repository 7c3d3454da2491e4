package sim

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/api"
	"weir/internal/coordinator/group"
	"weir/internal/coordinator/group/classic"
	kip848 "weir/internal/coordinator/group/consumer"
	"weir/internal/coordinator/group/share"
	"weir/internal/coordinator/groups"
	"weir/internal/coordinator/sharestore"
	"weir/internal/coordinator/txn"
	"weir/internal/coordinator/txns"
	"weir/internal/metadata/image"
	"weir/internal/replication/partition"
	"weir/internal/share/delivery"
)

// coordinators are those of groups, transactions and share state on one broker, with its share partitions.
type coordinators struct {
	groups  *groups.Groups
	txns    *txns.Coordinator
	markers *api.Markers

	shareState *sharestore.Coordinator
	delivery   *delivery.Manager
}

// openCoordinators makes what package broker makes in groups.go and txns.go.
func (n *node) openCoordinators() *coordinators {
	w := n.w
	c, images := &coordinators{}, steppedImages{n}
	c.markers = &api.Markers{Images: images, Timeout: requestMs * time.Millisecond, Clock: n.clock}
	timeout := requestMs * time.Millisecond
	if w.set.Depose {
		timeout += maxStall // the request must still be waiting when its coordinator goes on
	}
	ids := &api.ProducerIDs{Controller: forwarder{n}, NodeID: n.id, Epoch: func() int64 { return n.member.Epoch() }, Images: images, Clock: n.clock}
	c.txns = txns.New(txns.Options{
		Config: &txn.Config{MaxTimeout: time.Minute, AbortEvery: 50 * time.Millisecond, Expiration: time.Hour, ExpireEvery: time.Hour},
		NodeID: n.id, Partitions: 1, LoadBuffer: 300, Timeout: timeout, Image: images.Image,
		NewID:   ids.Next,
		Connect: func(to int32, who string) txns.Node { return link{n, to, who} },
		Write:   c.markers.Write, Leaders: countedLeaders{c.markers, w}, CatchUp: n.catchUp,
		Buffers: w.batches, Clock: stallingClock{n.clock, &w.states}, Logger: n.logger,
	})
	n.q.Subscribe(c.txns)
	n.openShares(c)
	members := func(*image.Image, string) kip848.Settings {
		return kip848.Settings{Session: memberMs * time.Millisecond, Heartbeat: memberMs / 5 * time.Millisecond}
	}
	c.groups = groups.New(groups.Options{
		Config: &group.Config{
			Classic:    classic.Config{MaxSize: 100, InitialDelay: 20 * time.Millisecond},
			MinSession: time.Millisecond, MaxSession: time.Minute, Retention: time.Hour, CheckEvery: time.Hour, MaxMetadata: 4096,
			Consumer: kip848.Config{MaxSize: 100, ClassicMaxSize: 100, Assignors: []string{"uniform", "range"}, Upgrade: true, Downgrade: true, RegexRefresh: time.Hour},
			Settings: members,
			Share:    share.Config{MaxSize: 100, InitializeRetry: memberMs * time.Millisecond, Settings: members},
		},
		Partitions: 1, Timeout: timeout, LoadBuffer: 300, Image: images.Image, Txns: c.txns, ShareState: c.shareState.Client,
		Buffers: w.batches, Clock: stallingClock{n.clock, &w.offsets}, Rand: w.dice.Split(), Logger: n.logger, CatchUp: n.catchUp,
		Connect: func(to int32) txns.Node { return link{n, to, "offsets"} },
	})
	c.markers.Groups = c.groups
	return c
}

// Leads and LeadsNot are replication.Leaderships'.
func (c *coordinators) Leads(r *partition.Replica, epoch int32) {
	c.groups.Leads(r, epoch)
	c.txns.Leads(r, epoch)
	c.shareState.Leads(r, epoch)
	c.delivery.Leads(r, epoch)
}

// LeadsNot ends what Leads began.
func (c *coordinators) LeadsNot(r *partition.Replica) {
	c.groups.LeadsNot(r)
	c.txns.LeadsNot(r)
	c.shareState.LeadsNot(r)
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
	if _, ok := req.(*kmsg.ProduceRequest); ok && l.n.w.set.Shares {
		l.n.w.check.shares.disturbLetters(l.n, l.n.w.node(l.to))
	}
	a, err := l.n.w.wait(ctx, &l.n.tasks, laneKey{l.n.id, l.to, l.who}, req)
	return a.res, err
}

// Close is txns.Node's.
func (link) Close() {}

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
