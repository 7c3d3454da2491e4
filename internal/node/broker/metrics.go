package broker

import (
	"weir/internal/node/broker/observe"
	"weir/internal/node/metrics"
)

// openMetrics serves /metrics, /livez and /readyz when weir.metrics.listener is set.
func (b *Broker) openMetrics() error {
	l := b.o.Node.MetricsListener
	if l == nil {
		observe.WarnOfUnusedSettings(b.o.Static, b.logger)
		return nil
	}
	r := metrics.New()
	r.RegisterLimits(b.limits)
	r.Counter("weir_access_log_dropped_lines_total", "Dropped lines of client access, even if a retry wrote them.",
		func() float64 { return float64(b.accessLog.Dropped()) })
	b.silence.RegisterMetrics(r)
	if b.authorizer != nil {
		b.authorizer.RegisterMetrics(r)
	}
	if b.traffic != nil {
		r.RegisterTraffic(b.traffic.ReportClients, observe.ShowsClientNames(b.o.Static))
		r.RegisterOffences(b.traffic.DescribeOffences, observe.ShowsClientNames(b.o.Static))
	}
	if b.zooKeeper != nil {
		b.zooKeeper.RegisterMetrics(r)
	}
	if b.registryPort != nil {
		b.registryPort.RegisterMetrics(r, b.registry.Status)
	}
	if t := &b.tiering; t.manager != nil {
		r.RegisterTiering(func() []metrics.TieredTopic { return observe.TieredTopics(b.image(), t.manager, t.reader) })
		observe.RemoteReader(r, t.reader)
	}
	if m := &b.mirroring; m.copier != nil {
		observe.Mirrors(r, b.image, m.MirrorStatus, m.links.LinkStatus)
	}
	r.RegisterTLS(b.security.TLSMetrics)
	b.telemetry.registerMetrics(r)
	node := b.observed()
	var err error
	if !observe.AdmitsAnybody(b.o.Static) {
		node.Guard, err = observe.NewGuard(observe.GuardOptions{
			Static: b.o.Static, Node: b.o.Node, Listeners: b.security, Authorizer: b.authorizer, CaughtUp: b.caughtUp,
			Limits: b.limits, Logger: b.logger,
		})
		if err != nil {
			return err
		}
	}
	b.metrics, err = node.Serve(l.String(), r, b.o.Static)
	return err
}

// observed must not be called before the parts are opened.
func (b *Broker) observed() *observe.Node {
	node := &observe.Node{
		CheckLogins: b.security.CheckOAuthKeys,

		ID: b.o.Node.NodeID, Broker: b.o.Node.Broker, Failed: b.Failed(), Clock: b.clock, Logger: b.logger,
		ClockGuard: b.clockGuard, Counters: b.counters, Dirs: b.dirs, Metalog: b.metalog, Transport: b.transport, Quorum: b.quorum,
		Peers: b.peers, Quotas: b.quotas, Watchdog: b.watchdog, Silence: b.silence, Servers: b.servers(),
		Replicas: b.replicas, Cleaner: b.cleaner, Groups: b.groups, Txns: b.txns, ShareState: b.shareState, Delivery: b.delivery,
		Lifecycle: b.lifecycle, Limits: b.limits, Buffers: b.buffers, MaxConnections: b.sockets().Metrics,
	}
	if node.Broker {
		node.Served = b.servedReplicas()
	}
	return node
}
