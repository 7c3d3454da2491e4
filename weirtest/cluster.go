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
	"os"
	"strings"
	"testing"

	"weir/internal/node/broker/localcluster"
)

// Cluster is a set of nodes in this process.
type Cluster struct {
	t     testing.TB
	dir   string
	local *localcluster.Cluster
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
	// The path of t.TempDir holds the test's name, and a comma there would split log.dirs.
	o.Dir, err = os.MkdirTemp("", "weirtest")
	if err != nil {
		t.Fatalf("weirtest: %v", err)
	}
	c := &Cluster{t: t, dir: o.Dir}
	o.Log = c.log.writer
	o.Warn = func(message string) { t.Logf("weirtest: %s", message) }
	c.local = localcluster.New(localcluster.Options(*o))
	t.Cleanup(c.close)
	if err := c.local.Start(context.Background()); err != nil {
		t.Fatalf("weirtest: %v", err)
	}
	for _, n := range c.local.Nodes() {
		c.nodes = append(c.nodes, &Node{cluster: c, node: n})
	}
	return c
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

// close kills the nodes, since nobody needs their data any more.
func (c *Cluster) close() {
	failed := c.t.Failed()
	log := c.log.String() // without the noise of the shutdown
	if err := errors.Join(c.local.Close(), os.RemoveAll(c.dir)); err != nil {
		c.t.Errorf("weirtest: %v", err)
		failed, log = true, c.log.String()
	}
	if failed && log != "" {
		c.t.Logf("weirtest: the log of the cluster:\n%s", log)
	}
}
