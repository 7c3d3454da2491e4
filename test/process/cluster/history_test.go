package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// Two newly formatted voters elect a leader. The third, which has the data, stops; the documented way back keeps its topic.
func TestSurvivorOfAnotherHistoryStops(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props:   map[string]string{"controller.quorum.election.timeout.ms": "300"}, // empty voters wait 15 of them for the third
	})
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
	fresh[0].Launch(t)
	fresh[1].Start(t)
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
	survivor.SetProp(t, "controller.quorum.election.timeout.ms", "300")
	survivor.Launch(t)
	for _, n := range fresh {
		n.Start(t)
		awaitTopic(n)
	}
}
