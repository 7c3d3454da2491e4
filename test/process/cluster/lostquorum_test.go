package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func forBothQuorums(t *testing.T, run func(t *testing.T, dynamic bool)) {
	t.Helper()
	for name, dynamic := range map[string]bool{"static": false, "dynamic": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, dynamic)
		})
	}
}

// wantWeir runs a command, checks its exit code and that it prints each of want, and returns its output.
func wantWeir(t *testing.T, code int, args []string, want ...string) string {
	t.Helper()
	out := testnode.Weir(t, "", args...)
	text := out.Stdout + out.Stderr
	if out.Code != code || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(text, w) }) {
		t.Fatalf("weir %v: exit code %d, want %d and %q:\n%s", args, out.Code, code, want, text)
	}
	return text
}

func recoverArgs(n *testnode.Node, more ...string) []string {
	return append([]string{"recover-quorum", "-c", n.Properties()}, more...)
}

func awaitLogLine(t *testing.T, n *testnode.Node, text string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, fmt.Sprintf("node %d logs %q", n.ID, text), func() error {
		if !strings.Contains(n.LogText(t), text) {
			return errors.New(n.LogTail(5))
		}
		return nil
	})
}

// produceValues writes to partition 0 with a new idempotent producer, and returns the last record.
func produceValues(t *testing.T, n *testnode.Node, topic string, values ...string) *kgo.Record {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	client := n.Client(t, kgo.DefaultProduceTopic(topic), kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1))
	defer client.Close()
	var last *kgo.Record
	for _, v := range values {
		last = kgo.StringRecord(v)
		if err := client.ProduceSync(ctx, last).FirstErr(); err != nil {
			t.Fatalf("produce to %s: %v", topic, err)
		}
	}
	return last
}

func wantValues(t *testing.T, n *testnode.Node, topic string, want ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	client := n.Client(t, kgo.ConsumeTopics(topic), kgo.MetadataMinAge(50*time.Millisecond))
	defer client.Close()
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Fatalf("topic %s holds %q, want %q", topic, got, want)
	}
}

func awaitISRSize(t *testing.T, n *testnode.Node, topic string, size int) (p kadm.PartitionDetail) {
	t.Helper()
	testnode.Until(t, testnode.Patience, fmt.Sprintf("%s has a leader and %d in-sync replicas", topic, size), func() error {
		client := n.Client(t) // a new one has no cached metadata
		defer client.Close()
		topics, err := kadm.NewClient(client).ListTopics(t.Context(), topic)
		if p = topics[topic].Partitions[0]; err == nil && (p.Leader < 0 || len(p.ISR) != size) {
			err = fmt.Errorf("%+v", p)
		}
		return err
	})
	return p
}

// Two of three combined nodes are lost. The survivor reports it, is recovered, serves its records and grows back to three voters.
func TestLostQuorumIsRecovered(t *testing.T) {
	t.Parallel()
	forBothQuorums(t, func(t *testing.T, dynamic bool) {
		c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Dynamic: dynamic})
		survivor, lost := c.Node(1), c.Nodes[1:]
		c.Start(t)
		makeTopic(t, c, "kept", 1, 3)
		awaitISRSize(t, survivor, "kept", 3)
		produceValues(t, survivor, "kept", "a", "b")
		wantWeir(t, 1, recoverArgs(survivor, "--execute"), "stop the node first")
		survivor.Kill(t)
		wantWeir(t, 1, recoverArgs(survivor, "--execute"), "node 2 may be running: "+lost[0].Controller, "stop all other nodes first")
		for _, n := range lost {
			n.Kill(t)
		}
		wantWeir(t, 1, []string{"recover-quorum", survivor.Properties()}, "server.properties with -c")
		wantWeir(t, 1, []string{"recover-quorum", "-c", survivor.Properties() + ".missing"}, "--config: ", "no such file")
		plan := wantWeir(t, 0, recoverArgs(survivor), "voters [1 2 3]", "last record  epoch", "What may be lost", "nothing was changed")
		out := wantWeir(t, 0, recoverArgs(survivor, "--execute"), "\nRecovered.\n", "--undo", "min.insync.replicas")
		wantWeir(t, 0, recoverArgs(survivor, "--undo"), "as before the recovery")
		wantWeir(t, 0, recoverArgs(survivor), plan)
		wantWeir(t, 0, recoverArgs(survivor, "--execute"), "Recovered.")
		wantWeir(t, 0, recoverArgs(survivor, "--execute"), "already recovered")
		if !dynamic {
			if !strings.Contains(out, "controller.quorum.voters=1@"+survivor.Controller+".") {
				t.Fatalf("the next steps do not name the setting:\n%s", out)
			}
			survivor.SetProp(t, "controller.quorum.voters", "1@"+survivor.Controller)
		}
		survivor.Start(t)
		for _, id := range []string{"2", "3"} {
			wantWeir(t, 0, []string{"cluster", "unregister", "--bootstrap-server", survivor.Addr, "--id", id})
		}
		wantWeir(t, 0, []string{"cluster", "set", "-b", survivor.Addr, "min.insync.replicas=1", "--yes"})
		produceValues(t, survivor, "kept", "c")
		wantValues(t, survivor, "kept", "a", "b", "c")

		growToThree(t, c, dynamic)
		awaitISRSize(t, survivor, "kept", 3)
		survivor.Stop(t)
		c.WaitLeader(t, testnode.Patience, 1)
		wantValues(t, lost[0], "kept", "a", "b", "c")
	})
}

// A former voter that is not ahead of the recovered metadata rejoins without a vote, and with its records.
func TestFormerVoterRejoinsAfterRecovery(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	forBothQuorums(t, func(t *testing.T, dynamic bool) {
		c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Dynamic: dynamic})
		survivor, former := c.Node(1), c.Node(3)
		c.Start(t)
		wantWeir(t, 0, []string{"topics", "--bootstrap-server", former.Addr, "--create", "--topic", "kept", "--replica-assignment", "3"})
		produceValues(t, former, "kept", "a")
		former.Stop(t)
		c.WaitLeader(t, testnode.Patience, 3)
		makeTopic(t, c, "later", 1, 1) // committed only with node 1
		c.Node(2).Kill(t)
		survivor.Kill(t)
		wantWeir(t, 0, recoverArgs(survivor, "--execute"))
		if !dynamic {
			for _, n := range c.Nodes {
				n.SetProp(t, "controller.quorum.voters", "1@"+survivor.Controller)
			}
			former.SetProp(t, "process.roles", "broker")
			former.SetProp(t, "listeners", "PLAINTEXT://"+former.Addr)
			former.Controller = ""
		}
		survivor.Start(t)
		former.Launch(t)
		wantValues(t, survivor, "kept", "a")
		if s := c.WaitLeader(t, testnode.Patience, -1); len(s.Voters) != 1 {
			t.Errorf("the voters are %v", s.Voters)
		}
	})
}

func TestLostQuorumIsReported(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	survivor, address := c.Node(1), fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t))
	survivor.SetProp(t, "weir.metrics.listener", address)
	awaitGauge := func(value string) {
		testnode.Until(t, testnode.Patience, "weir_quorum_has_leader is "+value, func() error {
			res, err := http.Get("http://" + address + "/metrics")
			if err != nil {
				return err
			}
			defer res.Body.Close()
			text, err := io.ReadAll(res.Body)
			if err == nil && !strings.Contains(string(text), "\nweir_quorum_has_leader "+value+"\n") {
				err = errors.New("it is not")
			}
			return err
		})
	}
	c.Start(t)
	awaitGauge("1")
	c.Node(2).Kill(t)
	c.Node(3).Kill(t)
	awaitGauge("0")
	wantWeir(t, 2, []string{"doctor", "--quick", "--bootstrap-server", survivor.Addr},
		"the controllers have no leader", "weir recover-quorum -c", "had not received is lost")
	awaitLogLine(t, survivor, "permanently lost, see weir recover-quorum")
	c.Node(2).Launch(t)
	awaitGauge("1")

	c.Node(2).Kill(t)
	survivor.Kill(t)
	recovery := []string{"recover-quorum", "-c", survivor.Properties()}
	wantWeir(t, 0, recovery, "nothing was changed")
	wantWeir(t, 0, append(recovery, "--execute"), "Recovered.")
	survivor.SetProp(t, "controller.quorum.voters", "1@"+survivor.Controller)
	survivor.Start(t)
	wantWeir(t, 0, []string{"topics", "--bootstrap-server", survivor.Addr, "--create", "--topic", "after", "--replica-assignment", "1"})
	produceValues(t, survivor, "after", "a")
	wantValues(t, survivor, "after", "a")
}

// staleSurvivor returns a stopped cluster whose controller 1 has missed a topic, a change of leader and ISR, and a producer id block.
// Controllers 2 and 3 and broker 5 have all of that. Broker 4, the leader of "old" as far as node 1 knows, lacks its last record.
func staleSurvivor(t *testing.T, dynamic bool) (c *testnode.Cluster, lostEpoch int32, lostProducer int64) {
	t.Helper()
	members := append(testnode.Nodes(3, testnode.Member{Roles: testnode.ControllerOnly}), testnode.Nodes(2, testnode.Member{Roles: testnode.BrokerOnly})...)
	c = testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Dynamic: dynamic})
	c.Start(t)
	create := func(topic, replicas string) {
		wantWeir(t, 0, []string{"topics", "--bootstrap-server", c.Node(5).Addr, "--create", "--topic", topic, "--replica-assignment", replicas})
	}
	create("old", "4:5")
	produceValues(t, c.Node(4), "old", "a")
	committed := c.WaitLeader(t, testnode.Patience, -1).HighWatermark
	testnode.Until(t, testnode.Patience, "node 1 has the topic", func() error {
		s, err := c.Quorum()
		if err == nil && s.Voters[1] < committed {
			err = fmt.Errorf("%+v", s)
		}
		return err
	})
	c.Node(1).Stop(t)
	c.WaitLeader(t, testnode.Patience, 1)
	c.Node(4).Stop(t)
	lostEpoch = awaitISRSize(t, c.Node(5), "old", 1).LeaderEpoch
	create("new", "5")
	produceValues(t, c.Node(5), "new", "x")
	lostProducer = produceValues(t, c.Node(5), "old", "b").ProducerID
	c.Node(5).Stop(t)
	c.Node(2).Kill(t)
	c.Node(3).Kill(t)
	if !dynamic {
		for _, id := range []int32{1, 4, 5} {
			c.Node(id).SetProp(t, "controller.quorum.voters", "1@"+c.Node(1).Controller)
		}
	}
	return c, lostEpoch, lostProducer
}

func wantHistoryStop(t *testing.T, n *testnode.Node) {
	t.Helper()
	n.Launch(t)
	awaitLogLine(t, n, "another metadata history")
	<-n.Gone()
}

// Nodes that are ahead of the recovered metadata stop. Without their metadata they rejoin, and no acknowledged record is erased.
func TestRecoveryFromStaleMetadataErasesNoRecord(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	forBothQuorums(t, func(t *testing.T, dynamic bool) {
		c, lostEpoch, lostProducer := staleSurvivor(t, dynamic)
		wantWeir(t, 0, recoverArgs(c.Node(1), "--execute"), "topics: 1,")
		c.Node(1).Start(t)
		leader := c.WaitLeader(t, testnode.Patience, -1)
		for _, id := range []int32{2, 4, 5} { // a lost voter returns, too
			wantHistoryStop(t, c.Node(id))
		}
		if now := c.WaitLeader(t, testnode.Patience, -1); now.Leader != 1 || now.Epoch != leader.Epoch {
			t.Fatalf("the quorum changed from %+v to %+v", leader, now)
		}
		for _, n := range c.Nodes[3:] {
			for _, name := range []string{"__cluster_metadata-0", ".weir-committed"} {
				if err := os.Rename(filepath.Join(n.LogDirs[0], name), filepath.Join(n.Dir, name)); err != nil {
					t.Fatal(err)
				}
			}
			n.Start(t)
		}
		if p := awaitISRSize(t, c.Node(4), "old", 2); p.LeaderEpoch <= lostEpoch+1 {
			t.Errorf("leader epoch %d is within reach of the lost metadata, which had %d", p.LeaderEpoch, lostEpoch)
		}
		if id := produceValues(t, c.Node(4), "old", "c").ProducerID; id < lostProducer+1000 {
			t.Errorf("producer id %d is in or before the block of %d", id, lostProducer)
		}
		wantValues(t, c.Node(4), "old", "a", "b", "c")
		if kept, err := filepath.Glob(filepath.Join(c.Node(5).LogDirs[0], "new-0*-stray", "*.log")); err != nil || len(kept) != 1 {
			t.Errorf("segments of the forgotten topic: %v, %v", kept, err)
		}
	})
}

// With the metadata of the broker that is furthest ahead, nothing is lost and the brokers start as they are.
func TestRecoveryFromABrokersMetadata(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	forBothQuorums(t, func(t *testing.T, dynamic bool) {
		c, _, _ := staleSurvivor(t, dynamic)
		wantWeir(t, 0, recoverArgs(c.Node(5)), "last record  epoch", "topics: 2,", "--from")
		wantWeir(t, 1, recoverArgs(c.Node(5), "--execute"), "not a controller")
		wantWeir(t, 0, recoverArgs(c.Node(1), "--from", c.Node(5).LogDirs[0], "--execute"), "Recovered.")
		for _, id := range []int32{1, 4, 5} {
			c.Node(id).Start(t)
		}
		wantValues(t, c.Node(4), "old", "a", "b")
		wantValues(t, c.Node(4), "new", "x")
	})
}
