// Package weirtest runs real Weir nodes inside a Go test, for code that talks to Apache Kafka.
//
//	cluster := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic("orders", 6))
//	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...))
//
// Every node is broker and controller, listens on free ports of 127.0.0.1 and keeps its data in a temporary directory.
// The cluster ends with the test, and its log is printed if the test failed. Clusters share nothing, so tests may run in parallel.
//
// Start, Stop, Kill and Restart report errors with the Fatal method of the test that was passed to Start. Call them from
// that test's goroutine.
package weirtest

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
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/platform"
	"weir/internal/base/rng"
	"weir/internal/base/vfs"
	"weir/internal/metadata/image"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/metalog"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

// timeout bounds every wait for the cluster. It is generous, since test machines are often overloaded.
const timeout = time.Minute

// Cluster is a set of nodes in this process.
type Cluster struct {
	t     testing.TB
	nodes []*Node
	log   logTail
}

// Start starts a cluster, of one node by default. When it returns, every node serves clients and knows all nodes and topics.
func Start(t testing.TB, opts ...Option) *Cluster {
	t.Helper()
	o, err := newOptions(opts)
	if err != nil {
		t.Fatalf("weirtest: %v", err)
	}
	c := &Cluster{t: t}
	dir := t.TempDir()
	var voters []string
	for id := 1; id <= o.nodes; id++ {
		n := &Node{
			cluster:        c,
			id:             int32(id),
			dir:            filepath.Join(dir, "node-"+strconv.Itoa(id)),
			clientAddr:     reserveAddr(t),
			internalAddr:   reserveAddr(t),
			controllerAddr: reserveAddr(t),
		}
		if o.registry {
			n.registryAddr = reserveAddr(t)
		}
		c.nodes = append(c.nodes, n)
		voters = append(voters, fmt.Sprintf("%d@%s", id, n.controllerAddr))
	}
	t.Cleanup(c.close) // runs before the ports and the directory are given up
	if err := c.start(o, strings.Join(voters, ",")); err != nil {
		t.Fatalf("weirtest: %v", err)
	}
	return c
}

func reserveAddr(t testing.TB) string {
	t.Helper()
	port, release, err := platform.ReservePort()
	if err != nil {
		t.Fatalf("weirtest: reserving a port: %v", err)
	}
	t.Cleanup(func() {
		if err := release(); err != nil {
			t.Errorf("weirtest: releasing port %d: %v", port, err)
		}
	})
	return "127.0.0.1:" + strconv.Itoa(port)
}

// Addrs returns the host:port of every node, whether it runs or not.
func (c *Cluster) Addrs() []string {
	addrs := make([]string, len(c.nodes))
	for i, n := range c.nodes {
		addrs[i] = n.Addr()
	}
	return addrs
}

// Bootstrap returns Addrs as a value for bootstrap.servers.
func (c *Cluster) Bootstrap() string { return strings.Join(c.Addrs(), ",") }

// RegistryURL returns the URL of the first node's schema registry, as a value for schema.registry.url.
func (c *Cluster) RegistryURL() string {
	c.t.Helper()
	return c.nodes[0].RegistryURL()
}

// Node returns the node with the id that Kafka clients see. Ids start at 1.
func (c *Cluster) Node(id int32) *Node {
	c.t.Helper()
	if id < 1 || int(id) > len(c.nodes) {
		c.t.Fatalf("weirtest: there is no node %d: the ids are 1 to %d", id, len(c.nodes))
	}
	return c.nodes[id-1]
}

func (c *Cluster) start(o *options, voters string) error {
	clusterID := uuid.Random(rng.System()).String()
	for _, n := range c.nodes {
		if err := n.configure(o, voters); err != nil {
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
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := c.awaitNodes(ctx); err != nil {
		return err
	}
	for _, n := range c.nodes {
		n.registryURL = n.run.broker.RegistryURL()
	}
	return c.createTopics(ctx, o.topics)
}

// nominateFirst makes node 1 start as a candidate that has voted for itself in epoch 1. Otherwise every voter would listen
// for a leader for one to two seconds first. A shorter election timeout would save that too, but never elect on a slow disk.
func (c *Cluster) nominateFirst() error {
	if len(c.nodes) == 1 {
		return nil // a sole voter does not wait
	}
	state := records.NewQuorumStateData()
	state.LeaderEpoch, state.LeaderID, state.VotedID = 1, kraft.None, c.nodes[0].id
	for _, n := range c.nodes {
		state.CurrentVoters = append(state.CurrentVoters, records.QuorumStateDataCurrentVoter{VoterID: n.id})
	}
	dir := filepath.Join(c.nodes[0].dir, metalog.PartitionDir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return checkpoint.WriteQuorumState(vfs.OS(), filepath.Join(dir, "quorum-state"), &state, 0)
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

// close kills the nodes, since nobody needs their data any more.
func (c *Cluster) close() {
	failed := c.t.Failed()
	log := c.log.String() // without the noise of the shutdown
	errs := make([]error, len(c.nodes))
	var wg sync.WaitGroup
	for i, n := range c.nodes {
		wg.Go(func() { errs[i] = n.end(kill) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		c.t.Errorf("weirtest: %v", err)
		failed, log = true, c.log.String()
	}
	if failed && log != "" {
		c.t.Logf("weirtest: the log of the cluster:\n%s", log)
	}
}
