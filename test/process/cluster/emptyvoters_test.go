package cluster

import (
	"fmt"
	"regexp"
	"testing"

	"weir/test/harness/testnode"
)

// startWithTopic starts three nodes with both roles. Wipe keeps the directory ids of a dynamic quorum.
func startWithTopic(t *testing.T, dynamic bool) *testnode.Cluster {
	t.Helper()
	members := testnode.Nodes(3, testnode.Member{})
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Dynamic: dynamic})
	c.Start(t)
	makeTopic(t, c, "early", 1, 3)
	produceValues(t, c.Node(1), "early", "a")
	awaitThreeVoters(t, c)
	return c
}

// awaitWaiting requires an emptied voter to name the absent one. It does so only after an election would be due.
func awaitWaiting(t *testing.T, c *testnode.Cluster, emptied, absent *testnode.Node) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "the emptied voter says for whom it waits", func() error {
		// Its first warning also names a voter that starts late. The repeated ones do not.
		if !regexp.MustCompile(fmt.Sprintf(`voters[= ]\[%d\]`, absent.ID)).MatchString(emptied.LogText(t)) {
			return fmt.Errorf("its log:\n%s", emptied.LogTail(5))
		}
		return nil
	})
	if s, err := c.Quorum(); err == nil {
		t.Fatalf("the quorum has a leader without node %d: %+v", absent.ID, s)
	}
}

func TestEmptiedVoterWaitsForTheOneWithTheNewestMetadata(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	forBothQuorums(t, func(t *testing.T, dynamic bool) {
		c := startWithTopic(t, dynamic)
		emptied, newest, outdated := c.Node(1), c.Node(2), c.Node(3)
		outdated.Stop(t)
		c.WaitLeader(t, testnode.Patience, outdated.ID)
		makeTopic(t, c, "late", 1, 2)
		produceValues(t, newest, "late", "b")
		killTogether(t, emptied, newest)
		emptied.Wipe(t)
		emptied.Launch(t)
		outdated.Launch(t)
		awaitWaiting(t, c, emptied, newest)
		newest.Start(t)
		outdated.WaitReady(t)
		wantValues(t, outdated, "late", "b")
	})
}

func TestTwoEmptiedVotersStartNoEmptyCluster(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	forBothQuorums(t, func(t *testing.T, dynamic bool) {
		c := startWithTopic(t, dynamic)
		awaitISRSize(t, c.Node(3), "early", 3)
		killTogether(t, c.Nodes...)
		for _, n := range c.Nodes[:2] {
			n.Wipe(t)
			n.Launch(t)
		}
		awaitWaiting(t, c, c.Node(1), c.Node(3))
		wantWeir(t, 2, []string{"doctor", "--quick", "--bootstrap-controller", c.Node(1).Controller},
			"the controllers have no leader", "A voter waits for another")
		c.Node(3).Start(t)
		wantValues(t, c.Node(3), "early", "a")
	})
}

// This follows "A voter waits for another" in docs/operate/recovery.md.
func TestEmptyReplacementEndsTheWaitForALostVoter(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	forBothQuorums(t, func(t *testing.T, dynamic bool) {
		c := startWithTopic(t, dynamic)
		emptied, lost, survivor := c.Node(1), c.Node(2), c.Node(3)
		awaitISRSize(t, survivor, "early", 3)
		killTogether(t, emptied, lost)
		emptied.Wipe(t)
		emptied.Launch(t)
		awaitWaiting(t, c, emptied, lost)
		lost.Wipe(t)
		lost.Start(t)
		awaitThreeVoters(t, c)
		wantValues(t, lost, "early", "a")
	})
}

func TestControllerThatIsFormattedAsStandaloneAgainFollowsItsCluster(t *testing.T) {
	t.Parallel()
	joins := testnode.Member{Props: map[string]string{"controller.quorum.auto.join.enable": "true"}}
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{First: true}, joins, joins}, Dynamic: true,
	})
	c.Start(t)
	awaitThreeVoters(t, c)
	makeTopic(t, c, "kept", 1, 3)
	first := c.Node(1)
	first.Stop(t)
	first.Wipe(t)
	first.Start(t)
	knows(t, first, "kept")
}
