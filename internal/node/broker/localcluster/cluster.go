// Package localcluster runs a cluster inside this process, for weirtest and weir sandbox. Every node is broker and
// controller, and listens on free ports of 127.0.0.1. A cluster is not safe for concurrent use.
package localcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/platform"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

// timeout bounds every wait for the cluster. It is generous, since test machines are often overloaded.
const timeout = time.Minute

// Cluster is a set of nodes in this process.
type Cluster struct {
	options      Options
	nodes        []*Node
	releasePorts []func() error
}

// New returns a cluster that has not started.
func New(o Options) *Cluster { return &Cluster{options: o} }

// Nodes returns the nodes in the order of their ids, which start at 1.
func (c *Cluster) Nodes() []*Node { return c.nodes }

// Start returns when every node serves clients and knows all nodes and topics. Call Close even if it fails.
func (c *Cluster) Start(ctx context.Context) error {
	if strings.Contains(c.options.Dir, ",") {
		return fmt.Errorf("the directory %q has a comma in its path, which log.dirs cannot hold", c.options.Dir)
	}
	var voters []string
	for id := 1; id <= c.options.Nodes; id++ {
		n := &Node{cluster: c, id: int32(id), dir: filepath.Join(c.options.Dir, "node-"+strconv.Itoa(id))}
		if err := c.reservePorts(n); err != nil {
			return fmt.Errorf("reserving a port: %w", err)
		}
		c.nodes = append(c.nodes, n)
		voters = append(voters, fmt.Sprintf("%d@%s", id, n.controllerAddr))
	}
	clusterID := uuid.Random(rng.System()).String()
	for _, n := range c.nodes {
		if err := n.configure(c.options, strings.Join(voters, ",")); err != nil {
			return err
		}
		if err := n.format(clusterID); err != nil {
			return fmt.Errorf("formatting node %d: %w", n.id, err)
		}
	}
	if err := c.nominateFirst(); err != nil {
		return fmt.Errorf("preparing the first election: %w", err)
	}
	for _, n := range slices.Backward(c.nodes) { // the candidate last, so that its voters are likely to be listening
		n.launch()
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := c.awaitNodes(ctx); err != nil {
		return err
	}
	for _, n := range c.nodes {
		n.registryURL = n.run.broker.RegistryURL()
	}
	return c.createTopics(ctx, c.options.Topics)
}

func (c *Cluster) reservePorts(n *Node) error {
	addrs := []*string{&n.clientAddr, &n.internalAddr, &n.controllerAddr}
	if c.options.Registry {
		addrs = append(addrs, &n.registryAddr)
	}
	if c.options.SCRAM {
		addrs = append(addrs, &n.scramAddr)
	}
	for _, addr := range addrs {
		port, release, err := platform.ReservePort()
		if err != nil {
			return err
		}
		c.releasePorts = append(c.releasePorts, release)
		*addr = "127.0.0.1:" + strconv.Itoa(port)
	}
	return nil
}

// nominateFirst makes node 1 start as a candidate for which all have voted in epoch 1. Otherwise every voter would
// listen for a leader for one to two seconds first. A shorter election timeout would save that too, but never elect
// on a slow disk.
func (c *Cluster) nominateFirst() error {
	if len(c.nodes) == 1 {
		return nil // a sole voter does not wait
	}
	state := records.NewQuorumStateData()
	state.LeaderEpoch, state.LeaderID, state.VotedID = 1, kraft.None, c.nodes[0].id
	for _, n := range c.nodes {
		state.CurrentVoters = append(state.CurrentVoters, records.QuorumStateDataCurrentVoter{VoterID: n.id})
	}
	for _, n := range c.nodes { // a voter without this file would first wait for all others
		dir := filepath.Join(n.dir, metalog.PartitionDir)
		if err := os.MkdirAll(dir, vfs.DirMode); err != nil {
			return err
		}
		if err := checkpoint.WriteQuorumState(vfs.OS(), filepath.Join(dir, "quorum-state"), &state, 0); err != nil {
			return err
		}
	}
	return nil
}

// running returns the nodes that serve clients or are starting.
func (c *Cluster) running() []*Node {
	var nodes []*Node
	for _, n := range c.nodes {
		if n.run != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (c *Cluster) hasMajority() bool { return len(c.running()) > len(c.nodes)/2 }

// awaitNodes waits until the running nodes serve clients and list each other in their metadata.
func (c *Cluster) awaitNodes(ctx context.Context) error {
	nodes := c.running()
	if err := awaitStarts(ctx, nodes); err != nil {
		return err
	}
	for _, n := range nodes {
		own, ok := n.run.broker.Quorum().Images().Image().Broker(n.id)
		if !ok {
			return fmt.Errorf("node %d has been unregistered", n.id)
		}
		err := c.awaitImages(ctx, fmt.Sprintf("node %d", n.id), func(img *image.Image) bool {
			b, ok := img.Broker(n.id)
			return ok && b.Epoch >= own.Epoch && b.Active()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitImages waits until the metadata of every running node satisfies ok.
func (c *Cluster) awaitImages(ctx context.Context, what string, ok func(*image.Image) bool) error {
	for _, n := range c.running() {
		if !ok(n.run.broker.Quorum().Images().WaitFor(ctx, ok)) {
			return fmt.Errorf("node %d does not list %s after %v", n.id, what, timeout)
		}
	}
	return nil
}

// createTopics asks the controller directly, so that it needs no credentials for a secured listener.
func (c *Cluster) createTopics(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic) error {
	if len(topics) == 0 {
		return nil
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.Topics = req.MaxVersion(), topics
	resp, err := c.nodes[0].run.broker.Quorum().Do(ctx, req)
	if err != nil {
		return fmt.Errorf("creating topics: %w", err)
	}
	for _, topic := range resp.(*kmsg.CreateTopicsResponse).Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			if topic.ErrorMessage != nil {
				err = errors.New(*topic.ErrorMessage)
			}
			return fmt.Errorf("creating topic %q: %w", topic.Topic, err)
		}
		err := c.awaitImages(ctx, "topic "+topic.Topic, func(img *image.Image) bool {
			_, ok := img.Topic(topic.Topic)
			return ok
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// AwaitMetadata waits until every running node knows all changes that the controller has acknowledged.
func (c *Cluster) AwaitMetadata(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, n := range c.running() {
		if err := n.run.broker.Quorum().CatchUp(ctx); err != nil {
			return fmt.Errorf("node %d lacks the latest metadata: %w", n.id, err)
		}
	}
	return nil
}

// Close kills the nodes, since nobody needs their data any more. It returns the error of any node that had failed.
func (c *Cluster) Close() error {
	errs := make([]error, len(c.nodes))
	var wg sync.WaitGroup
	for i, n := range c.nodes {
		wg.Go(func() { errs[i] = n.Kill() })
	}
	wg.Wait()
	for _, release := range c.releasePorts {
		errs = append(errs, release())
	}
	return errors.Join(errs...)
}
