package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
)

// Controller formats the directory of a controller from zookeeper.properties if it is empty.
//
// The member with the lowest id founds a quorum, as its only voter, and only when every other member reports an empty
// directory too. All others copy the cluster id from a running member and start without a vote, which they get once they have
// caught up (controller.quorum.auto.join.enable). So an emptied member can neither found a second cluster nor vote without its log.
func (b Bootstrap) Controller(ctx context.Context, e *Ensemble, node *config.Node) error {
	if err := format.CheckAdoption(b.FS, node.MetadataDir, e.Static.Authorizer()); err != nil {
		return err
	}
	stored, err := b.inspect(node.Dirs())
	if err == nil && stored.dir == "" && e.DataLogDir != "" { // after a conversion, ZooKeeper's files are still there
		_, err = b.inspect([]string{e.DataLogDir})
	}
	switch {
	case err != nil:
		return err
	case stored.dir != "" && stored.nodeID != node.NodeID:
		return fmt.Errorf("%s belongs to node %d, but this file and myid describe node %d (%d plus myid; standalone, myid is 1)",
			stored.dir, stored.nodeID, node.NodeID, config.EnsembleBaseID)
	}
	if err := b.completeAddress(ctx, e.Members, node); err != nil {
		return err
	}
	switch {
	case stored.dir != "":
		return nil
	case e.Members == nil:
		return b.format(node, uuid.Random(b.Rand).String(), format.Choice{})
	case node.ControllerProtocol != "PLAINTEXT":
		return errors.New("members cannot agree on a cluster id over a secured controller listener; " +
			"run the controllers from server.properties files with weir.zookeeper.listener, and format them as docs/operate/cluster.md describes")
	}
	clusterID, err := b.awaitMembers(ctx, e.Members, node)
	if err != nil {
		return err
	}
	if clusterID == "" {
		b.Logger.Info("all members are empty: founding a new cluster")
		return b.format(node, uuid.Random(b.Rand).String(), format.Choice{Standalone: true})
	}
	return b.format(node, clusterID, format.Choice{None: true})
}

// Voters returns the members of an ensemble at the addresses that other nodes can use, and nil for a standalone controller.
func (b Bootstrap) Voters(ctx context.Context, e *Ensemble, node *config.Node) ([]config.Voter, error) {
	if err := b.completeAddress(ctx, e.Members, node); err != nil {
		return nil, err
	}
	voters := slices.Clone(e.Members)
	for i, own := range voters {
		if at := node.ControllerAddresses[0]; own.ID == node.NodeID {
			voters[i].HostPort = config.HostPort{Host: at.Host, Port: at.Port}
		}
	}
	return voters, nil
}

// awaitMembers returns the cluster id of the running members, or "" when this member is to found the cluster.
func (b Bootstrap) awaitMembers(ctx context.Context, members []config.Voter, node *config.Node) (clusterID string, err error) {
	own := emptyStatus(node.NodeID, members)
	stop, err := serveStatus(ctx, node.Listeners[0], own)
	if err != nil {
		return "", err
	}
	defer stop()
	others := slices.DeleteFunc(slices.Clone(members), func(m config.Voter) bool { return m.ID == node.NodeID })
	err = b.retry(ctx, "dataDir is empty: waiting for a running member, or for all members of a new quorum", func() error {
		reports := make([]report, len(others))
		var wg sync.WaitGroup
		for i, m := range others {
			wg.Go(func() { reports[i] = askMember(ctx, m, members) })
		}
		wg.Wait()
		clusterID, err = decide(node.NodeID == members[0].ID, reports)
		return err
	})
	return clusterID, err
}

// report is what another member said. With neither a cluster id nor an error, its directory is empty.
type report struct {
	member    config.Voter
	clusterID string
	err       error
}

func (r report) name() string {
	return fmt.Sprintf("server.%d at %s", r.member.ID-config.EnsembleBaseID, r.member.HostPort)
}

// decide returns the cluster id to join, "" to found a cluster, or a temporary error to wait.
func decide(founder bool, reports []report) (string, error) {
	var running report
	var unknown []string
	for _, r := range reports {
		switch {
		case r.err != nil:
			unknown = append(unknown, r.name()+": "+r.err.Error())
		case r.clusterID == "":
		case running.clusterID != "" && running.clusterID != r.clusterID:
			return "", fmt.Errorf("%s is in cluster %s, but %s is in cluster %s; correct the server.N lines",
				running.name(), running.clusterID, r.name(), r.clusterID)
		default:
			running = r
		}
	}
	switch {
	case running.clusterID != "":
		return running.clusterID, nil
	case unknown != nil:
		return "", temporary{errors.New(strings.Join(unknown, "; "))}
	case !founder:
		return "", temporary{errors.New("the member with the lowest number has not founded the cluster yet")}
	}
	return "", nil
}
