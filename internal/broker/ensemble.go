package broker

import (
	"fmt"
	"sync/atomic"

	"weir/internal/config"
)

// ensembleSize returns the number of server.N lines of a controller from zookeeper.properties, and 0 for any other node.
func ensembleSize(n *config.Node) int {
	if n.NodeID < config.EnsembleBaseID || !n.Controller {
		return 0
	}
	return len(n.QuorumBootstrap)
}

// checkEnsemble refuses server.N lines on the log of a standalone controller, whose voters cannot change.
func (b *Broker) checkEnsemble() error {
	if _, version := b.metalog.Voters(); ensembleSize(b.o.Node) == 0 || version > 0 || b.metalog.LogEnd() == 0 {
		return nil
	}
	return fmt.Errorf("%s holds the metadata of a standalone controller, which server.N lines cannot turn into a quorum; "+
		"nothing was changed. Remove the lines to run that controller as before", b.o.Node.MetadataDir)
}

// zooKeeperReady returns the condition for serving ZooKeeper clients for the first time: this node has caught up, and its
// quorum is not still forming. A new quorum grows from one voter, and until all members vote it may not survive the loss of one.
func (b *Broker) zooKeeperReady() func(offset int64, epoch int32) bool {
	members := ensembleSize(b.o.Node)
	var logged atomic.Int64
	logged.Store(-1) // the follower of a standalone controller knows 0 voters
	return func(offset int64, epoch int32) bool {
		if !b.metalog.CaughtUp(offset, epoch) {
			return false
		}
		set, version := b.metalog.Voters()
		voters := len(set.Voters())
		if voters >= members {
			return true
		}
		for range b.quorum.Images().Image().Brokers() {
			return true // the cluster is in use: members are being added or replaced
		}
		if logged.Swap(int64(voters)) == int64(voters) {
			return false
		}
		if version == 0 {
			b.logger.Warn("a member runs standalone, so no other can vote: give all members the same server.N lines and an empty dataDir")
		} else {
			b.logger.Info("ZooKeeper clients are served once all members vote", "voters", voters, "members", members)
		}
		return false
	}
}
