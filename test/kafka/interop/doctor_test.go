package interop

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// ill is a cluster of three brokers and five controllers that is broken in many ways, one after the other.
type ill struct {
	*testnode.Cluster
	*testing.T
	path string // of the binary, as "weir"
}

// weir runs a command of the binary against the first living node; it must succeed.
func (x *ill) weir(format string, args ...any) {
	x.Helper()
	x.shell("weir " + fmt.Sprintf(format, args...))
}

// shell runs a command line as somebody would who has pasted it.
func (x *ill) shell(line string) {
	x.Helper()
	cmd := exec.CommandContext(x.Context(), "sh", "-c", line)
	cmd.Env = append(os.Environ(), "PATH="+x.path+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		x.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// addr is the first living node's address.
func (x *ill) addr() string {
	for _, n := range x.Nodes {
		if n.Running() {
			return n.Addr
		}
	}
	x.Fatal("no node runs")
	return ""
}

// topic makes a topic with one partition on these brokers.
func (x *ill) topic(name, replicas string, more string) {
	x.Helper()
	x.weir("topics --bootstrap-server %s --create --topic %s --replica-assignment %s %s", x.addr(), name, replicas, more)
}

// write appends a record with acks=1.
func (x *ill) write(n int32, topic string) {
	x.Helper()
	c := x.Node(n).Client(x.T, kgo.DefaultProduceTopic(topic), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	if err := c.ProduceSync(x.Context(), kgo.StringRecord("x")).FirstErr(); err != nil {
		x.Fatal(err)
	}
}

type diagnosis struct {
	Severity, Title, Why string
	Cures                []struct{ What, Cost, Command string }
}

// ask is what the doctor says first.
func (x *ill) ask() diagnosis {
	x.Helper()
	out := testnode.Weir(x.T, "", "doctor", "--quick", "--output", "json", "--bootstrap-server", x.addr())
	var found []diagnosis
	if err := json.Unmarshal([]byte(out.Stdout), &found); err != nil {
		x.Fatalf("%v: exit code %d\n%s\n%s", err, out.Code, out.Stdout, out.Stderr)
	}
	if len(found) == 0 {
		return diagnosis{}
	}
	return found[0]
}

// TestDoctor breaks a cluster in many ways. Each time the doctor names the cause first, and a cure that it prints works as it
// is printed: the cause is gone.
func TestDoctor(t *testing.T) {
	members := append(testnode.Nodes(3, testnode.Member{}), testnode.Nodes(2, testnode.Member{Roles: testnode.ControllerOnly})...)
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Dynamic: true, Props: map[string]string{
		"auto.leader.rebalance.enable": "false", "weir.internal.topics.auto.raise": "false", "offsets.topic.replication.factor": "1",
		"offsets.topic.num.partitions": "3", "transaction.partition.verification.enable": "false",
	}})
	c.Start(t)
	path := testnode.TempDir(t)
	if err := os.Symlink(testnode.Binary(t), filepath.Join(path, "weir")); err != nil {
		t.Fatal(err)
	}
	for _, sick := range []struct {
		name  string
		harm  func(x *ill)
		title string
		heal  func(x *ill) // what is left to do after the cure, so that the next illness is alone
	}{
		{"a topic without a second copy", func(x *ill) { x.topic("single", "1", "") }, `^one replica only: single$`, nil},
		{"a group's offsets on one broker", func(x *ill) {
			x.topic("read", "1:2:3", "")
			x.write(1, "read")
			x.weir("console-consumer --bootstrap-server %s --topic read --group g --from-beginning --max-messages 1", x.addr())
		}, `^one replica only: __consumer_offsets$`, nil},
		{"one replica is enough", func(x *ill) { x.topic("weak", "1:2:3", "--config min.insync.replicas=1") }, `^min.insync.replicas=1 with three replicas or more: weak$`, nil},
		{"losses are allowed", func(x *ill) { x.topic("unclean", "1:2:3", "--config unclean.leader.election.enable=true") }, `^unclean lets replicas lead that lack records`, nil},
		{"a forgotten throttle", func(x *ill) {
			x.weir("configs --bootstrap-server %s --alter --entity-type brokers --entity-name 2 --add-config follower.replication.throttled.rate=1000", x.addr())
			x.weir("configs --bootstrap-server %s --alter --entity-type brokers --entity-default --add-config leader.replication.throttled.rate=1000", x.addr())
			x.weir("configs --bootstrap-server %s --alter --entity-type topics --entity-name weak --add-config follower.replication.throttled.replicas=*", x.addr())
		}, `^replication is throttled, although`, nil},
		{"a hanging transaction", func(x *ill) {
			x.topic("held", "1:2:3", "")
			hang(x.T, x.Node(1), "held")
		}, `^held-0 has a hanging transaction$`, nil},
		{"leaders on one broker", func(x *ill) {
			for i := range 6 {
				x.topic(fmt.Sprintf("skewed-%d", i), "2:1:3", "")
			}
			x.Node(2).Stop(x.T)
			x.Node(2).Start(x.T)
			x.inSync("skewed-5", 3)
		}, `^broker \d leads \d+ of \d+ partitions`, nil},
		{"a reassignment to a dead broker", func(x *ill) {
			x.topic("moving", "1:2", "")
			x.Node(3).Kill(x.T)
			var move kadm.AlterPartitionAssignmentsReq // the tool takes living brokers only
			move.Assign("moving", 0, []int32{1, 3})
			if _, err := x.Node(1).Admin(x.T).AlterPartitionAssignments(x.Context(), move); err != nil {
				x.Fatal(err)
			}
		}, `^broker 3 is down$`, func(x *ill) { x.Node(3).Start(x.T) }},
		{"too few in sync", func(x *ill) {
			x.topic("strict", "1:2:3", "--config min.insync.replicas=3")
			x.Node(3).Kill(x.T)
		}, `^broker 3 is down`, func(x *ill) { x.Node(3).Start(x.T) }},
		{"no replica that may lead", func(x *ill) {
			x.topic("lost", "2:3", "")
			x.Node(3).Kill(x.T)
			x.inSync("lost", 1)
			x.write(2, "lost")
			x.Node(2).Kill(x.T)
			x.Node(3).Start(x.T)
		}, `^broker 2 is down`, func(x *ill) { x.Node(2).Start(x.T) }},
		{"a controller that is gone for good", func(x *ill) { x.Node(5).Kill(x.T) }, `^controller 5 does not follow`, nil},
	} {
		t.Run(sick.name, func(t *testing.T) {
			x := &ill{c, t, path}
			sick.harm(x)
			re := regexp.MustCompile(sick.title)
			var found diagnosis
			testnode.Until(t, testnode.Patience, "diagnosis", func() error {
				if found = x.ask(); !re.MatchString(found.Title) {
					return fmt.Errorf("the doctor says first: %+v", found)
				}
				return nil
			})
			command := ""
			for _, cure := range found.Cures {
				if command == "" {
					command = cure.Command
				}
			}
			if command == "" {
				t.Fatalf("no command in %+v", found)
			}
			x.shell(command)
			testnode.Until(t, testnode.Patience, command, func() error {
				if now := x.ask(); re.MatchString(now.Title) && now.Why == found.Why {
					return fmt.Errorf("the doctor still says %+v", now)
				}
				return nil
			})
			if sick.heal != nil {
				sick.heal(x)
			}
		})
	}
}

// TestDoctorAsQuorumIsLost asks right after each of two nodes of three has died, before the cluster has noticed.
func TestDoctorAsQuorumIsLost(t *testing.T) {
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	c.Start(t)
	x := &ill{Cluster: c, T: t}
	safeToStop := func(id string, want bool) {
		t.Helper()
		out := testnode.Weir(t, "", "safe-to-stop", id, "--output", "json", "--bootstrap-server", x.addr())
		if (out.Code == 0) != want || !strings.Contains(out.Stdout, fmt.Sprintf(`"safe": %t, "reasons": [`, want)) {
			t.Fatalf("node %s: exit code %d\n%s%s", id, out.Code, out.Stdout, out.Stderr)
		}
	}
	safeToStop("3", true)
	c.Node(3).Kill(t)
	safeToStop("2", false)
	c.Node(2).Kill(t)
	safeToStop("1", false)
	testnode.Until(t, testnode.Patience, "diagnosis", func() error {
		if found := x.ask(); found.Title != "the controllers have no leader" {
			return fmt.Errorf("the doctor says first: %+v", found)
		}
		return nil
	})
}

// inSync waits until the only partition of a topic has so many replicas in sync.
func (x *ill) inSync(topic string, n int) {
	x.Helper()
	testnode.Until(x.T, testnode.Patience, topic, func() error {
		out := testnode.Weir(x.T, "", "doctor", "partition", topic+"-0", "--output", "json", "--bootstrap-server", x.addr())
		if got := strings.Count(out.Stdout, `"inSync": true`); got != n {
			return fmt.Errorf("%d in sync, not %d: %s%s", got, n, out.Stdout, out.Stderr)
		}
		return nil
	})
}
