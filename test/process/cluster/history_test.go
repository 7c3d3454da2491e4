package cluster

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// Two newly formatted voters elect a leader with an empty stand-in for the third. When that returns with the data,
// it stops; the documented way back keeps its topic.
func TestSurvivorOfAnotherHistoryStops(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	c.Start(t)
	makeTopic(t, c, "kept", 1, 3)
	survivor, fresh := c.Node(1), c.Nodes[1:]
	awaitTopic := func(n *testnode.Node) {
		admin := n.Admin(t)
		testnode.Until(t, testnode.Patience, "the topic is listed", func() error {
			if topics, err := admin.ListTopics(t.Context(), "kept"); err != nil || !topics.Has("kept") {
				return errors.Join(err, fmt.Errorf("topics %v", topics.Names()))
			}
			return nil
		})
	}
	wipe := func() {
		for _, n := range fresh {
			n.Kill(t)
			n.Wipe(t)
		}
	}
	survivor.Stop(t) // a controlled shutdown has seen the topic committed
	wipe()
	dir := survivor.LogDirs[0]
	noError(t, os.Rename(dir, dir+".kept"))
	survivor.Wipe(t)
	c.Start(t)
	survivor.Stop(t)
	noError(t, errors.Join(os.RemoveAll(dir), os.Rename(dir+".kept", dir)))
	c.WaitLeader(t, testnode.Patience, survivor.ID)
	survivor.SetProp(t, "controller.quorum.election.timeout.ms", "10000") // it waits half of that to learn who leads
	survivor.Launch(t)
	testnode.Until(t, testnode.Patience, "the survivor stops", func() error {
		if survivor.Running() {
			return errors.New("it runs")
		}
		return nil
	})
	if survivor.ExitCode() == 0 || !strings.Contains(survivor.LogText(t), "another metadata history") {
		t.Fatalf("exit code %d:\n%s", survivor.ExitCode(), survivor.LogTail(10))
	}

	wipe()
	survivor.UnsetProp(t, "controller.quorum.election.timeout.ms")
	c.Start(t)
	for _, n := range fresh {
		awaitTopic(n)
	}
}
