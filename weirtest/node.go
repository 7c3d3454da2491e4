package weirtest

import "weir/internal/node/broker/localcluster"

// Node is one broker and controller of a Cluster.
type Node struct {
	cluster *Cluster
	node    *localcluster.Node
}

// Addr returns the host:port for clients. It stays the same across restarts.
func (n *Node) Addr() string { return n.node.Addr() }

// RegistryURL returns the URL of the node's schema registry. It stays the same across restarts.
func (n *Node) RegistryURL() string {
	n.cluster.t.Helper()
	if n.node.RegistryURL() == "" {
		n.cluster.t.Fatalf("weirtest: there is no schema registry: pass weirtest.Registry() to Start")
	}
	return n.node.RegistryURL()
}

// Stop shuts the node down as SIGTERM would: it hands its partitions to other nodes and marks its data as clean.
// It does nothing if the node is down.
func (n *Node) Stop() {
	n.cluster.t.Helper()
	n.check(n.node.Stop())
}

// Kill ends the node as kill -9 would: its connections are cut, the other nodes have to notice, and its next start
// recovers its logs. It does nothing if the node is down.
func (n *Node) Kill() {
	n.cluster.t.Helper()
	n.check(n.node.Kill())
}

// Restart starts the node on the same address and data, after a Stop if it is running. It returns when the node serves
// clients; the node may still have to catch up on its partitions. No node can start without a majority, so until one is
// running Restart returns at once, and the call that completes the majority waits for all of them.
func (n *Node) Restart() {
	n.cluster.t.Helper()
	n.check(n.node.Restart())
}

func (n *Node) check(err error) {
	n.cluster.t.Helper()
	if err != nil {
		n.cluster.t.Fatalf("weirtest: %v", err)
	}
}
