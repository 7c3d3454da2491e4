package bootstrap

import (
	"context"
	"crypto/rand"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"weir/internal/addon/zookeeper/discover"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
)

const keyConnect = "zookeeper.connect"

// Broker waits for the cluster at zookeeper.connect, formats empty directories for it, and returns the completed settings.
func (b Bootstrap) Broker(ctx context.Context, static *config.Static) (*config.Static, *config.Node, error) {
	text, _ := static.Raw(keyConnect)
	connect, err := discover.Parse(text)
	if err != nil {
		return nil, nil, static.Refuse(keyConnect, err.Error())
	}
	node, err := static.NodeBeforeJoining()
	if err != nil {
		return nil, nil, err
	}
	if err := format.CheckAdoption(b.FS, node.MetadataDir, static.Authorizer()); err != nil {
		return nil, nil, err
	}
	stored, err := b.inspect(node.Dirs())
	if err != nil {
		return nil, nil, err
	}
	if err := format.RefuseDefaultDir(b.FS, static, node); err != nil {
		return nil, nil, err
	}
	if id, given := static.BrokerID(); given && stored.dir != "" && id != stored.nodeID {
		reason := fmt.Sprintf("%s belongs to broker %d; give each broker its own log.dirs", stored.dir, stored.nodeID)
		return nil, nil, static.Refuse("broker.id", reason)
	}
	cluster, err := b.findCluster(ctx, connect, stored)
	if err != nil {
		return nil, nil, static.Refuse(keyConnect, err.Error())
	}
	id, err := b.chooseID(static, stored, cluster)
	if err != nil {
		return nil, nil, err
	}
	controllers, err := chooseControllers(static, cluster)
	if err != nil {
		return nil, nil, err
	}
	if controllers, err = b.reconcile(ctx, static, controllers, stored.dir == "" && cluster.Unused); err != nil {
		return nil, nil, err
	}
	static = static.Joined(id, controllers)
	if node, err = static.Node(); err != nil {
		return nil, nil, err
	}
	if stored.dir == "" {
		if err := b.format(node, cluster.ID, format.Choice{}); err != nil {
			return nil, nil, err
		}
	}
	b.Logger.Info("Cluster ID = "+cluster.ID, "broker", id, "controllers", fmt.Sprint(controllers.Voters))
	return static, node, nil
}

// findCluster reads the cluster. It creates the chroot only once it knows that the directories fit.
func (b Bootstrap) findCluster(ctx context.Context, connect discover.Connect, stored identity) (cluster *discover.Cluster, err error) {
	err = b.retry(ctx, "waiting for a controller at zookeeper.connect; zookeeper-server-start.sh starts one", func() error {
		cluster, err = discover.Read(ctx, connect)
		if err == nil && stored.dir != "" && stored.clusterID != cluster.ID {
			return fmt.Errorf("the cluster there is %s, but %s belongs to cluster %s; nothing was changed. "+
				"Check the address, and see docs/operate/zookeeper.md if the controllers' dataDir was lost. "+
				"If this broker was converted with weir adopt, the controllers must be converted too", cluster.ID, stored.dir, stored.clusterID)
		}
		if err == nil && cluster.Unrooted {
			if err = discover.CreateChroot(ctx, connect); err == nil {
				cluster, err = discover.Read(ctx, connect)
			}
			if err == nil && cluster.Unrooted {
				err = fmt.Errorf("%s does not exist yet", connect.Chroot)
			}
		}
		if err != nil && !discover.IsFinal(err) {
			return temporary{err}
		}
		return err
	})
	return cluster, err
}

func (b Bootstrap) chooseID(static *config.Static, stored identity, cluster *discover.Cluster) (int32, error) {
	id, given := static.BrokerID()
	switch {
	case stored.dir != "":
		// After a crash the cluster may still list this broker. The controller tells that from a duplicate.
		return stored.nodeID, nil
	case !given:
		return b.generateID(static, cluster)
	case id >= config.EnsembleBaseID:
		return 0, static.Refuse("broker.id", fmt.Sprintf("ids from %d are those of controllers", config.EnsembleBaseID))
	}
	if holder, taken := findNode(cluster, id); taken {
		return 0, static.Refuse("broker.id", fmt.Sprintf("the id %d is in use by the node at %s; give this broker another one. "+
			"If it replaces that node, start it once that node has been down for some seconds", id, holder.Listeners[0]))
	}
	return id, nil
}

func findNode(cluster *discover.Cluster, id int32) (discover.Node, bool) {
	for _, n := range slices.Concat(cluster.Brokers, cluster.Controllers) {
		if n.ID == id {
			return n, true
		}
	}
	return discover.Node{}, false
}

// generateID picks a random id. The lowest free one could be that of a stopped broker, or of one that starts at the same time.
func (b Bootstrap) generateID(static *config.Static, cluster *discover.Cluster) (int32, error) {
	const attempts, fewestIDs = 100, 1_000_000
	first, enabled := static.GeneratedIDsFrom()
	if !enabled {
		return 0, static.Refuse("broker.id.generation.enable", "set broker.id, because the log directories hold no id yet")
	}
	for i := 0; i < attempts && config.EnsembleBaseID-first >= fewestIDs; i++ {
		n, err := rand.Int(b.Rand, big.NewInt(int64(config.EnsembleBaseID-first)))
		if err != nil {
			return 0, err
		}
		id := first + int32(n.Int64())
		if _, taken := findNode(cluster, id); !taken {
			b.Logger.Info("generated a broker id, which the log directories keep", "broker", id)
			return id, nil
		}
	}
	return 0, static.Refuse("reserved.broker.max.id", "too few ids are left to generate one; set broker.id")
}

// chooseControllers picks the listener that the file names, or else the controllers' first.
func chooseControllers(static *config.Static, cluster *discover.Cluster) (config.Controllers, error) {
	c := config.Controllers{Listener: cluster.Controllers[0].Listeners[0].Name, Dynamic: cluster.Dynamic}
	const key = "controller.listener.names"
	if names, set := static.Raw(key); set {
		first, _, _ := strings.Cut(names, ",")
		c.Listener = strings.ToUpper(strings.TrimSpace(first))
	}
	for _, n := range cluster.Controllers {
		i := slices.IndexFunc(n.Listeners, func(l config.Listener) bool { return l.Name == c.Listener })
		if i < 0 {
			return c, static.Refuse(key, fmt.Sprintf("controller %d has no listener %s, only %v", n.ID, c.Listener, n.Listeners))
		}
		l := n.Listeners[i]
		c.Protocol = l.Protocol
		c.Voters = append(c.Voters, config.Voter{ID: n.ID, HostPort: config.HostPort{Host: l.Host, Port: l.Port}})
	}
	return c, nil
}
