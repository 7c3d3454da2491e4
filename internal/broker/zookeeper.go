package broker

import (
	"context"
	"fmt"
	"net"
	"slices"

	"weir/internal/api"
	"weir/internal/base/loggers"
	"weir/internal/broker/secure"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/metadata/kraft"
	"weir/internal/metrics"
	"weir/internal/network"
	"weir/internal/zookeeper"
	"weir/internal/zookeeper/view"
	"weir/internal/zookeeper/znodes"
)

// zooKeeperListener serves the cluster's metadata to ZooKeeper clients.
type zooKeeperListener struct {
	backend *view.Backend
	server  *zookeeper.Server
}

// openZooKeeper does nothing without weir.zookeeper.listener. It subscribes last, so that clients see a topic only once its
// replicas on this node are open.
func (b *Broker) openZooKeeper() error {
	settings, err := b.o.Static.ZooKeeperListener()
	if settings == nil {
		return err
	}
	if err := b.checkEnsemble(); err != nil {
		return err
	}
	socket, err := net.Listen("tcp", settings.Address.String())
	if err != nil {
		return fmt.Errorf("%s: %w", config.KeyZooKeeperListener, err)
	}
	logger := b.log(loggers.Network)
	node := &api.Node{NodeID: b.o.Node.NodeID, Images: b.quorum.Images(), Controller: b.quorum, Logger: logger}
	o := view.Options{
		ClusterID: b.dirs.ClusterID(), Chroot: settings.Chroot, Clock: b.clock, Logger: logger,
		Voters: b.zooKeeperVoters, CaughtUp: b.zooKeeperReady(), HasLeader: b.transport.HasLeader, CatchUp: b.quorum.CatchUp,
		ReadOnly: func(img *image.Image) string { return zooKeeperReadOnly(settings.Writes, b.o.Node, b.eff(), img) },
	}
	if b.authorizer != nil {
		node.Authorizer, o.Policy = b.authorizer, b.authorizer.Policy()
	}
	o.Admin = node.Admin("zookeeper-listener").Do
	backend := view.New(o)
	b.quorum.Subscribe(backend)
	server := zookeeper.Serve(socket, zookeeper.Options{
		Backend: backend, Log: logger, Version: b.o.Version, Mode: b.zooKeeperMode, Limits: b.limits, MaxConnections: b.sockets().ZooKeeper,
	})
	b.zooKeeper = &zooKeeperListener{backend, server}

	b.logZooKeeperAddress(socket.Addr())
	return nil
}

func (b *Broker) logZooKeeperAddress(address net.Addr) {
	b.logger.Info("listening for ZooKeeper clients", "address", address.String())
	if a, ok := address.(*net.TCPAddr); !ok || !a.IP.IsLoopback() {
		b.logger.Warn("this listener accepts connections from other machines without authentication; bind it to a loopback address, "+
			"or limit User:ANONYMOUS with ACLs", "listener", config.KeyZooKeeperListener, "address", address.String())
	}
}

// zooKeeperMode returns this node's part in the quorum, in the words that scripts look for in the output of srvr.
func (b *Broker) zooKeeperMode() string {
	set, _ := b.metalog.Voters()
	voters := set.Voters()
	switch {
	case !slices.ContainsFunc(voters, func(v kraft.Voter) bool { return v.ID == b.o.Node.NodeID }):
		return "observer"
	case len(voters) == 1:
		return "standalone"
	case b.metalog.Leader().ID == b.o.Node.NodeID:
		return "leader"
	}
	return "follower"
}

// ZooKeeperAddress returns the address of the listener for ZooKeeper clients, or nil.
func (b *Broker) ZooKeeperAddress() net.Addr {
	if b.zooKeeper == nil {
		return nil
	}
	return b.zooKeeper.server.Addr()
}

func (b *Broker) closeZooKeeper(context.Context, ending) error {
	if b.zooKeeper != nil {
		b.zooKeeper.server.Close()
	}
	return nil
}

// zooKeeperVoters lists the voters. The quorum does not record security protocols, so those come from the voters' registrations,
// or else from this node's configuration.
func (b *Broker) zooKeeperVoters(img *image.Image) []znodes.Voter {
	set, version := b.metalog.Voters()
	own := int16(secure.ProtocolOf(config.Listener{Protocol: b.o.Node.ControllerProtocol}))
	var voters []znodes.Voter
	for _, v := range set.Voters() {
		voter := znodes.Voter{ID: v.ID, KRaftVersion: version}
		for _, e := range v.Endpoints {
			endpoint, known := image.Endpoint{Name: e.Name, Host: e.Host, Port: e.Port, Protocol: own}, e.Name == b.o.Node.ControllerListeners[0]
			if c, ok := img.Controller(v.ID); ok {
				if registered, ok := c.Endpoint(e.Name); ok {
					endpoint.Protocol, known = registered.Protocol, true
				}
			}
			if known {
				voter.Endpoints = append(voter.Endpoints, endpoint)
			}
		}
		voters = append(voters, voter)
	}
	return voters
}

// zooKeeperReadOnly returns why ZooKeeper clients may not write, or "". A registration does not say whether an SSL listener
// requires certificates, so every protocol but PLAINTEXT counts as authenticated.
func zooKeeperReadOnly(writes *bool, node *config.Node, eff *config.Effective, img *image.Image) string {
	switch {
	case writes != nil && *writes:
		return ""
	case writes != nil:
		return config.KeyZooKeeperWrites + " is false; use --bootstrap-server"
	}
	listeners := append(slices.Clone(node.Listeners), config.Listener{Protocol: node.ControllerProtocol})
	if now, err := eff.Listening(); err == nil { // invalid dynamic listeners are not opened
		listeners = append(listeners, now.Listeners...)
	}
	secured := slices.ContainsFunc(listeners, func(l config.Listener) bool { return l.TLS() || l.SASL() })
	isSecured := func(e image.Endpoint) bool { return e.Protocol != int16(network.Plaintext) }
	for broker := range img.Brokers() {
		secured = secured || slices.ContainsFunc(broker.Endpoints, isSecured)
	}
	for controller := range img.Controllers() {
		secured = secured || slices.ContainsFunc(controller.Endpoints, isSecured)
	}
	if !secured {
		return ""
	}
	return "the cluster has listeners with SSL or SASL, and ZooKeeper clients do not authenticate; use --bootstrap-server, or set " +
		config.KeyZooKeeperWrites + "=true"
}

func (z *zooKeeperListener) registerMetrics(r *metrics.Registry) {
	r.Gauge("weir_zookeeper_connections", "Open connections of ZooKeeper clients.", func() float64 { return float64(z.server.Connections()) })
	r.Gauge("weir_zookeeper_serving", "1 while the metadata is recent enough to serve ZooKeeper clients, else 0.", func() float64 {
		if z.backend.Serving() {
			return 1
		}
		return 0
	})
	r.Counter("weir_zookeeper_writes_total", "Changes of the cluster made by ZooKeeper clients.", func() float64 {
		committed, _ := z.backend.Writes()
		return float64(committed)
	})
	r.Counter("weir_zookeeper_refused_writes_total", "Writes of ZooKeeper clients that were refused.", func() float64 {
		_, refused := z.backend.Writes()
		return float64(refused)
	})
}
