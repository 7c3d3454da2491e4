package broker

import (
	"context"
	"fmt"
	"net"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/view"
	"weir/internal/common/base/loggers"
	"weir/internal/common/config"
	"weir/internal/node/api"
	"weir/internal/node/broker/zklistener"
	"weir/internal/node/metadata/image"
)

// openZooKeeper does nothing without weir.zookeeper.listener. It subscribes last, so that clients see a topic only once its
// replicas on this node are open.
func (b *Broker) openZooKeeper() error {
	settings, err := b.o.Static.ZooKeeperListener()
	if settings == nil {
		return err
	}
	member := zklistener.Member{Node: b.o.Node, Metalog: b.metalog, Image: b.image, Logger: b.logger}
	if err := member.CheckEnsemble(); err != nil {
		return err
	}
	socket, err := net.Listen("tcp", settings.Address.String())
	if err != nil {
		return fmt.Errorf("%s: %w", config.KeyZooKeeperListener, err)
	}
	logger := b.log(loggers.Network)
	node := &api.Node{NodeID: b.o.Node.NodeID, Images: b.quorum.Images(), Controller: b.quorum, Clock: b.clock, Logger: logger, Changes: b.adminLog()}
	o := view.Options{
		ClusterID: b.dirs.ClusterID(), Chroot: settings.Chroot, Clock: b.clock, Logger: logger,
		Voters: member.Voters, CaughtUp: member.Ready(), HasLeader: b.transport.HasLeader, CatchUp: b.quorum.CatchUp,
		ReadOnly: func(img *image.Image) string { return zklistener.ReadOnly(settings.Writes, b.o.Node, b.eff(), img) },

		HidesNames: func(img *image.Image) bool { return zklistener.HidesNames(settings.Writes, img) },
	}
	if b.authorizer != nil {
		node.Authorizer, o.Policy = b.authorizer, b.authorizer.Policy()
	}
	if b.registry != nil {
		node.IsRegistryEmpty = b.registry.IsEmpty
	}
	o.Admin = node.Admin("zookeeper-listener").Do
	backend := view.New(o)
	b.quorum.Subscribe(backend)
	server := zookeeper.Serve(socket, zookeeper.Options{
		Backend: backend, Log: logger, Version: b.o.Version, Mode: member.Mode, Limits: b.limits, MaxConnections: b.sockets().ZooKeeper,
	})
	b.zooKeeper = &zklistener.Listener{Backend: backend, Server: server}

	zklistener.LogAddress(b.logger, socket.Addr())
	return nil
}

// ZooKeeperAddress returns the address of the listener for ZooKeeper clients, or nil.
func (b *Broker) ZooKeeperAddress() net.Addr {
	if b.zooKeeper == nil {
		return nil
	}
	return b.zooKeeper.Server.Addr()
}

func (b *Broker) closeZooKeeper(context.Context, ending) error {
	if b.zooKeeper != nil {
		b.zooKeeper.Server.Close()
	}
	return nil
}
