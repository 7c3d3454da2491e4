package zklistener

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"weir/internal/addon/zookeeper/znodes"
	"weir/internal/common/config"
	"weir/internal/node/broker/secure"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
)

// Member presents this node's part in the metadata quorum as that of a member of a ZooKeeper ensemble.
type Member struct {
	Node    *config.Node
	Metalog *metalog.Log
	Image   func() *image.Image
	Logger  *slog.Logger
}

// ensembleSize returns the number of server.N lines of a controller from zookeeper.properties, and 0 for any other node.
func ensembleSize(n *config.Node) int {
	if n.NodeID < config.EnsembleBaseID || !n.Controller {
		return 0
	}
	return len(n.QuorumBootstrap)
}

// CheckEnsemble refuses server.N lines on the log of a standalone controller, whose voters cannot change.
func (m Member) CheckEnsemble() error {
	if _, version := m.Metalog.Voters(); ensembleSize(m.Node) == 0 || version > 0 || m.Metalog.LogEnd() == 0 {
		return nil
	}
	return fmt.Errorf("%s holds the metadata of a standalone controller, which server.N lines cannot turn into a quorum; "+
		"nothing was changed. Remove the lines to run that controller as before", m.Node.MetadataDir)
}

// Ready returns the condition for serving ZooKeeper clients for the first time: this node has caught up, and its
// quorum is not still forming. A new quorum grows from one voter, and until all members vote it may not survive the loss of one.
func (m Member) Ready() func(offset int64, epoch int32) bool {
	members := ensembleSize(m.Node)
	var logged atomic.Int64
	logged.Store(-1) // the follower of a standalone controller knows 0 voters
	return func(offset int64, epoch int32) bool {
		if !m.Metalog.CaughtUp(offset, epoch) {
			return false
		}
		set, version := m.Metalog.Voters()
		voters := len(set.Voters())
		if voters >= members {
			return true
		}
		for range m.Image().Brokers() {
			return true // the cluster is in use: members are being added or replaced
		}
		if logged.Swap(int64(voters)) == int64(voters) {
			return false
		}
		if version == 0 {
			m.Logger.Warn("a member runs standalone, so no other can vote: give all members the same server.N lines and an empty dataDir")
		} else {
			m.Logger.Info("ZooKeeper clients are served once all members vote", "voters", voters, "members", members)
		}
		return false
	}
}

// Mode returns this node's part in the quorum, in the words that scripts look for in the output of srvr.
func (m Member) Mode() string {
	set, _ := m.Metalog.Voters()
	voters := set.Voters()
	switch {
	case !slices.ContainsFunc(voters, func(v kraft.Voter) bool { return v.ID == m.Node.NodeID }):
		return "observer"
	case len(voters) == 1:
		return "standalone"
	case m.Metalog.Leader().ID == m.Node.NodeID:
		return "leader"
	}
	return "follower"
}

// Voters lists the voters. The quorum does not record security protocols, so those come from the voters' registrations,
// or else from this node's configuration.
func (m Member) Voters(img *image.Image) []znodes.Voter {
	set, version := m.Metalog.Voters()
	own := int16(secure.ProtocolOf(config.Listener{Protocol: m.Node.ControllerProtocol}))
	var voters []znodes.Voter
	for _, v := range set.Voters() {
		voter := znodes.Voter{ID: v.ID, KRaftVersion: version}
		for _, e := range v.Endpoints {
			endpoint, known := image.Endpoint{Name: e.Name, Host: e.Host, Port: e.Port, Protocol: own}, e.Name == m.Node.ControllerListeners[0]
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
