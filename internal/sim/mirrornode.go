package sim

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/api"
	"weir/internal/coordinator"
	"weir/internal/coordinator/groups"
	"weir/internal/coordinator/txns"
	"weir/internal/metadata/image"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/copier"
	mirrorlink "weir/internal/mirror/link"
	"weir/internal/mirror/source"
	"weir/internal/protocol/uuid"
	"weir/internal/replication"
)

// graceMs is how long a source must look shorter before its mirror stops. As in the product, it outlasts an election.
const graceMs = 600

// mirrorTimeout replaces recoveryTimeout. A link takes 150 rounds to replace an offset that a late commit has overwritten.
const mirrorTimeout = 30 * time.Second

// mirroring is the mirroring of one process. It is zero in other runs.
type mirroring struct {
	copier *copier.Copier
	links  *mirrorlink.Manager
	ids    *api.ProducerIDs
	conns  []*sourceConn
	// listens is set once the broker has caught up. Until then the product accepts no client.
	listens bool
}

// endpoints returns where a broker listens. The other cluster's requests arrive on a listener without a name.
func (n *node) endpoints() []image.Endpoint {
	list := []image.Endpoint{{Name: "P", Host: "sim", Port: uint16(basePort + n.id)}}
	if s := n.w.side; s != nil {
		list = append(list, image.Endpoint{Host: s.name, Port: uint16(basePort + n.id)})
	}
	return list
}

// openMirroring makes the copier and the manager of links, as package broker does.
func (n *node) openMirroring(o *replication.Options) {
	const ms = time.Millisecond
	w := n.w
	dial := func(mirror.Source) (source.Dialer, error) { return n.dialSource, nil }
	m := mirroring{ids: &api.ProducerIDs{
		Controller: forwarder{n}, NodeID: n.id, Epoch: o.Epoch, Images: steppedImages{n}, Clock: n.clock,
	}}
	m.copier = copier.New(copier.Options{
		ClusterID: w.clusterID(), Connect: dial, Read: n.tiering.reader.Read, Buffers: w.batches, Clock: n.clock, Logger: n.logger,
		Tuning: copier.Tuning{
			Timeout: requestMs * ms, MaxWait: fetchWaitMs * ms, MinBackoff: 10 * ms, MaxBackoff: 100 * ms, Refresh: 400 * ms, Grace: graceMs * ms,
			MinFetch: w.set.Mirror.FetchSize, MaxUnreplicated: 1000,
		},
	})
	m.links = mirrorlink.New(mirrorlink.Options{
		NodeID: n.id, ClusterID: w.clusterID(), Dial: dial, Controller: forwarder{n}, Image: steppedImages{n}.Image, CatchUp: n.catchUp,
		Connect: func(to int32) coordinator.Node { return link{n, to, "link"} }, Clock: n.clock, Logger: n.logger,
		Interval: 150 * ms, RetryInterval: 20 * ms, Timeout: requestMs * ms,
	})
	leaders := replication.AllLeaderships{n.coordinators, m.copier}
	if w.set.Tiered {
		leaders = append(leaders, n.tiering.manager)
	}
	n.mirroring, o.Leaderships = m, leaders
	n.q.Subscribe(m.copier)
}

// wireMirroring adds what the handlers need for the other cluster, for the command, and for real producer ids.
func (n *node) wireMirroring(wiring *api.Node) {
	wiring.ClusterID, wiring.Controller, wiring.IDs = n.w.clusterID(), forwarder{n}, n.mirroring.ids
	wiring.Reports = []api.Report{
		{Key: mirror.StatusKey, Broker: func(context.Context, *api.Call) (any, error) { return n.mirroring.links.LinkStatus(), nil }},
		{Key: mirror.StatusKey, Topics: func() func(*image.Topic) any {
			return func(t *image.Topic) any { return reporter{n}.MirrorStatus(t.ID) }
		}},
	}
	wiring.GroupTopic.Name, wiring.TxnTopic.Name = groups.OffsetsTopic, txns.Topic
}

// runMirroring runs the copier from the moment at which the broker has caught up with the controller.
func (n *node) runMirroring(ctx context.Context) {
	n.tasks.Until(func() bool { return n.serving() || ctx.Err() != nil })
	n.mirroring.listens = true
	n.mirroring.copier.Run(ctx)
	n.mirroring.links.Stop(context.Background())
}

// forwarder carries requests of handlers and links to the active controller, once.
type forwarder struct{ n *node }

// Do implements api.Controller.
func (f forwarder) Do(ctx context.Context, req kmsg.Request) (res kmsg.Response, err error) {
	done := f.n.q.Leader().ID == kraft.None
	if !done {
		f.n.control("forward", overWire(req), func(r kmsg.Response) { res, done = r, true })
	}
	if f.n.tasks.Until(func() bool { return done || ctx.Err() != nil }); res == nil {
		return nil, errCut
	}
	return res, nil
}

// reporter checks each stop that it reports.
type reporter struct{ n *node }

// MirrorStatus returns the partitions of a mirror topic that the node leads.
func (r reporter) MirrorStatus(topic uuid.UUID) []mirror.Status {
	n := r.n
	statuses := slices.Concat(n.mirroring.copier.Status(topic), n.replicas.MirrorBlocked(topic), n.replicas.MirrorFailedOver(topic))
	for _, s := range statuses {
		l := n.w.ledgerByID(topic, s.Partition)
		if log := n.logOf(l.t); s.Stop.Cause != "" && log != nil && !n.cut && !l.mirror.dropping && !l.mirror.cannotKeep(s, log) {
			if err := l.mirror.checkStop(s, log.LogEnd()); err != nil {
				n.w.fail("node %d: %s: %v", n.id, l.t.name, err)
			}
		}
	}
	return statuses
}

// mirrorStatus returns what the node reports about a partition, if it leads it.
func (n *node) mirrorStatus(l *ledger) (mirror.Status, bool) {
	if n.up {
		for _, s := range (reporter{n}).MirrorStatus(l.t.id.Topic) {
			if s.Partition == l.t.id.Partition {
				return s, true
			}
		}
	}
	return mirror.Status{}, false
}

// checkStops looks for stops that nobody has asked about.
func (n *node) checkStops() {
	for _, l := range n.w.ledgers {
		if l.isMirror() && l.t.newest.Leader == n.id {
			n.mirrorStatus(l)
		}
	}
}
