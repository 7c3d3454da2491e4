package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// documentedCommand returns the arguments of the command in docs/operate/routine.md that ends with suffix, for node n of c.
func documentedCommand(t *testing.T, c *testnode.Cluster, n *testnode.Node, suffix string) []string {
	t.Helper()
	root, err := testnode.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "operate", "routine.md"))
	if err != nil {
		t.Fatal(err)
	}
	fill := strings.NewReplacer("/etc/weir/server.properties", n.Properties(), "$CLUSTER_ID", testnode.ClusterID, "$SERVERS", c.Node(1).Addr)
	for text := range strings.FieldsFuncSeq(string(page), func(r rune) bool { return r == '`' || r == '\n' }) {
		text = strings.TrimPrefix(strings.TrimSpace(text), "sudo -u weir ")
		if args, ok := strings.CutPrefix(text, "weir "); ok && strings.HasSuffix(args, suffix) {
			return strings.Fields(fill.Replace(args))
		}
	}
	t.Fatalf("docs/operate/routine.md has no command that ends with %q", suffix)
	return nil
}

// growToThree follows "Add a controller" in docs/operate/routine.md. Node 1 runs as the only voter; nodes 2 and 3 get empty disks.
func growToThree(t *testing.T, c *testnode.Cluster, dynamic bool) {
	t.Helper()
	first, added := c.Node(1), c.Nodes[1:]
	format := func(n *testnode.Node, suffix string) {
		if err := os.RemoveAll(n.LogDirs[0]); err != nil {
			t.Fatal(err)
		}
		wantWeir(t, 0, documentedCommand(t, c, n, suffix))
	}
	if dynamic {
		for _, n := range added {
			format(n, "--no-initial-controllers")
			n.Start(t)
			wantWeir(t, 0, documentedCommand(t, c, n, "add-controller"))
		}
	} else {
		first.Stop(t)
		for _, n := range c.Nodes {
			n.SetProp(t, "controller.quorum.voters", fmt.Sprintf("1@%s,2@%s,3@%s", first.Controller, added[0].Controller, added[1].Controller))
		}
		for _, n := range added {
			format(n, "-t $CLUSTER_ID")
		}
		c.Start(t)
	}
	awaitThreeVoters(t, c)
}

func awaitThreeVoters(t *testing.T, c *testnode.Cluster) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "three voters that have caught up", func() error {
		s, err := c.Quorum()
		if err == nil && (len(s.Voters) != 3 || min(s.Voters[1], s.Voters[2], s.Voters[3]) < max(s.HighWatermark, 1)) {
			err = fmt.Errorf("%+v", s)
		}
		return err
	})
}

func TestQuorumGrowsFromOneNodeToThree(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	forBothQuorums(t, func(t *testing.T, dynamic bool) {
		c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{First: true}, {}, {}}, Dynamic: dynamic})
		first := c.Node(1)
		if dynamic {
			first.SetProp(t, "controller.quorum.bootstrap.servers", first.Controller)
		} else {
			first.SetProp(t, "controller.quorum.voters", "1@"+first.Controller)
		}
		first.Start(t)
		makeTopic(t, c, "kept", 1, 1)
		produceValues(t, first, "kept", "a")
		if dynamic { // takes effect at its next start
			first.SetProp(t, "controller.quorum.bootstrap.servers", first.Controller+","+c.Node(2).Controller+","+c.Node(3).Controller)
		}
		growToThree(t, c, dynamic)

		first.Stop(t)
		c.WaitLeader(t, testnode.Patience, 1)
		makeTopic(t, c, "without-the-first", 1, 2)
		first.Start(t)
		wantValues(t, c.Node(3), "kept", "a")
	})
}
