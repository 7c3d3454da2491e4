package cluster

import (
	"fmt"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// moveControllers gives the stopped controllers of c new addresses in listeners, and returns the list for the quorum's key.
func moveControllers(t *testing.T, c *testnode.Cluster, dynamic bool, addresses []string) string {
	t.Helper()
	var list []string
	for i, n := range c.Controllers() {
		n.Controller = addresses[i]
		n.SetProp(t, "listeners", "CONTROLLER://"+n.Controller)
		if dynamic {
			list = append(list, n.Controller)
		} else {
			list = append(list, fmt.Sprintf("%d@%s", n.ID, n.Controller))
		}
	}
	return strings.Join(list, ",")
}

func freeAddresses(t *testing.T, n int) (out []string) {
	for range n {
		out = append(out, fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t)))
	}
	return out
}

// stoppedQuorum returns a cluster of controllers and one broker, the last node, that has held the topic "kept".
func stoppedQuorum(t *testing.T, voters int, dynamic bool) *testnode.Cluster {
	t.Helper()
	members := append(testnode.Nodes(voters, testnode.Member{Roles: testnode.ControllerOnly}), testnode.Member{Roles: testnode.BrokerOnly})
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Dynamic: dynamic})
	c.Start(t)
	makeTopic(t, c, "kept", 1, 1)
	produceValues(t, c.Nodes[voters], "kept", "a")
	c.Nodes[voters].Stop(t)
	testnode.Until(t, testnode.Patience, "every voter has records", func() error {
		s, err := c.Quorum()
		for id, end := range s.Voters {
			if end <= 0 {
				err = fmt.Errorf("voter %d has none", id)
			}
		}
		return err
	})
	for _, n := range c.Controllers() {
		n.Kill(t)
	}
	return c
}

func TestAllControllerAddressesChange(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for name, x := range map[string]struct {
		voters          int
		dynamic, rotate bool
		late            int32 // a voter that starts after the election
	}{
		"static":                       {voters: 3},
		"dynamic":                      {voters: 3, dynamic: true},
		"dynamic, addresses exchanged": {voters: 3, dynamic: true, rotate: true},
		"dynamic, one voter is late":   {voters: 3, dynamic: true, rotate: true, late: 2},
		"dynamic, one voter":           {voters: 1, dynamic: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := stoppedQuorum(t, x.voters, x.dynamic)
			addresses, key := freeAddresses(t, x.voters), "controller.quorum.voters"
			if x.rotate {
				addresses = []string{c.Node(2).Controller, c.Node(3).Controller, c.Node(1).Controller}
			}
			if x.dynamic {
				key = "controller.quorum.bootstrap.servers"
			}
			list := moveControllers(t, c, x.dynamic, addresses)
			for _, n := range c.Nodes {
				n.SetProp(t, key, list)
			}
			broker := c.Nodes[x.voters]
			for _, n := range c.Controllers() {
				if n.ID != x.late {
					n.Launch(t)
				}
			}
			broker.Start(t)
			wantValues(t, broker, "kept", "a")
			if x.late != 0 {
				c.Node(x.late).Launch(t)
			}
			testnode.Until(t, testnode.Patience, "the voter set has the new addresses", func() error {
				out := testnode.Weir(t, "", "metadata-quorum", "--bootstrap-server", broker.Addr, "describe", "--status")
				for _, n := range c.Controllers() {
					_, voter, _ := strings.Cut(out.Stdout, fmt.Sprintf(`{"id": %d,`, n.ID))
					if voter, _, _ = strings.Cut(voter, "}"); !strings.Contains(voter, n.Controller) {
						return fmt.Errorf("node %d is at %s: %+v", n.ID, n.Controller, out)
					}
				}
				return nil
			})
		})
	}
}

func TestStaleControllerAddressesAreReported(t *testing.T) {
	t.Parallel()
	c := stoppedQuorum(t, 3, true)
	old := c.Node(1).Controller
	moveControllers(t, c, true, freeAddresses(t, 3))
	c.Node(1).Launch(t)
	awaitLogLine(t, c.Node(1), "the metadata log has addresses that the configuration does not (node 1 at "+old)
	awaitLogLine(t, c.Node(1), "list their new addresses in controller.quorum.bootstrap.servers")
}

func TestStaticQuorumWithoutItsVotersIsReported(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := stoppedQuorum(t, 3, false)
	for _, n := range c.Controllers() {
		n.SetProp(t, "controller.quorum.voters", "")
		n.SetProp(t, "controller.quorum.bootstrap.servers", c.Node(1).Controller+","+c.Node(2).Controller+","+c.Node(3).Controller)
		n.Launch(t)
	}
	for _, n := range c.Controllers() {
		awaitLogLine(t, n, "belongs to a static quorum, whose controllers need controller.quorum.voters")
	}
}
