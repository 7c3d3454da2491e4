package testnode

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

const registryKey = "weir.registry.listener"

// EnableRegistry makes the node serve the schema registry from its next Start.
func (n *Node) EnableRegistry(t testing.TB) {
	t.Helper()
	n.SetProp(t, registryKey, fmt.Sprint("127.0.0.1:", FreePort(t)))
}

// RegistryAddr returns the host and port that EnableRegistry chose.
func (n *Node) RegistryAddr() string { return n.Prop(registryKey) }

// Registry returns a client of the node's schema registry. It neither caches nor retries.
func (n *Node) Registry(t testing.TB) *sr.Client {
	t.Helper()
	client, err := sr.NewClient(sr.URLs("http://" + n.RegistryAddr()))
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// WaitRegistryLeader waits until every node is in sync with the registry's topic, and returns its leader.
func (c *Cluster) WaitRegistryLeader(t testing.TB) *Node {
	t.Helper()
	admin := kadm.NewClient(c.Client(t, kgo.MetadataMinAge(50*time.Millisecond)))
	defer admin.Close()
	var leader int32
	Until(t, Patience, "a full ISR of _schemas", func() error {
		topics, err := admin.ListTopicsWithInternal(t.Context(), "_schemas")
		p := topics["_schemas"].Partitions[0]
		if leader = p.Leader; err == nil && (leader < 0 || len(p.ISR) != len(c.Nodes)) {
			err = fmt.Errorf("got %+v", p)
		}
		return err
	})
	return c.Node(leader)
}
