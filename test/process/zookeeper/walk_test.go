package zookeeper

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

func TestWalk(t *testing.T) {
	for _, controllers := range []int{1, 3} {
		t.Run(fmt.Sprint(controllers, "-controllers"), func(t *testing.T) {
			t.Parallel()
			newCluster(t, false).walk(controllers)
		})
	}
}

func TestWalkWithOldTools(t *testing.T) {
	testnode.NeedsInterop(t)
	for _, controllers := range []int{1, 3} {
		t.Run(fmt.Sprint(controllers, "-controllers"), func(t *testing.T) { newCluster(t, true).walk(controllers) })
	}
}

func (c *cluster) walk(controllers int) {
	c.startControllers(controllers)
	c.startBroker(0)
	c.createTopic()
	c.addBroker()
	if controllers > 1 {
		c.loseActiveController()
	}
	c.reassign()
	c.failOver()
	c.loseReplicas()
}

func (c *cluster) createTopic() {
	c.admin("kafka-topics", "--create --topic tp_re_01 --partitions 5 --replication-factor 1").succeed("", "Created topic")
	description := c.admin("kafka-topics", "--describe --topic tp_re_01").succeed("")
	if strings.Count(description, "Leader: 0\tReplicas: 0\tIsr: 0") != 5 {
		c.t.Fatalf("want 5 partitions on broker 0:\n%s", description)
	}
	output, code := c.admin("kafka-topics", "--create --topic refused --partitions 1 --replication-factor 3").finish("")
	if code == 0 || !regexp.MustCompile(`(?i)replication factor(:| of) 3`).MatchString(output) {
		c.t.Fatalf("replication factor 3 on one broker: exit code %d\n%s", code, output)
	}
	output, code = c.admin("kafka-topics", "--create --topic tp_re_01 --partitions 5 --replication-factor 1").finish("")
	want := "TopicExistsException"
	if c.oldTools { // they name the exception only in their log, which is off here
		want = "Topic 'tp_re_01' already exists"
	}
	if code == 0 || !strings.Contains(output, want) {
		c.t.Fatalf("creating a topic again: exit code %d\n%s", code, output)
	}
}

func (c *cluster) addBroker() {
	c.startBroker(1)
	output := c.shell().succeed("sync /\nls "+chroot+"/brokers/ids\nget "+chroot+"/cluster/id\n", "\n[0, 1]\n")
	id := regexp.MustCompile(`"id":"([\w-]{22})"`).FindStringSubmatch(output)
	if id == nil {
		c.t.Fatalf("no cluster id in:\n%s", output)
	}
	c.brokers[1].waitFor(id[1])
}

// loseActiveController also checks that a watch set on the lost controller fires on another.
func (c *cluster) loseActiveController() {
	_, _, changed, err := c.observer.GetW(chroot + "/controller_epoch")
	if err != nil {
		c.t.Fatal(err)
	}
	c.activeController().kill()
	testnode.Until(c.t, timeout, "the watch on the controller epoch fires", func() error {
		if len(changed) == 0 {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	c.activeController()
}

func numbers(count int) []string {
	var lines []string
	for i := range count {
		lines = append(lines, fmt.Sprintf("record-%04d", i))
	}
	return lines
}

func (c *cluster) producer(topic string, more ...string) *process {
	return c.tool("kafka-console-producer",
		append([]string{"--broker-list", c.bootstrap(), "--topic", topic, "--request-required-acks", "all"}, more...)...)
}

func (c *cluster) consume(topic string, want []string, more ...string) {
	c.t.Helper()
	args := append([]string{"--bootstrap-server", c.bootstrap(), "--topic", topic, "--max-messages", fmt.Sprint(len(want))}, more...)
	got := regexp.MustCompile(`record-\d+`).FindAllString(c.tool("kafka-console-consumer", args...).succeed(""), -1)
	if slices.Sort(got); !slices.Equal(got, want) {
		c.t.Fatalf("%s has %d records, which differ from the %d written", topic, len(got), len(want))
	}
}

func (c *cluster) reassign() {
	const tool = "kafka-reassign-partitions"
	records := numbers(1000)
	c.producer("tp_re_01", "--max-partition-memory-bytes", "512").succeed(strings.Join(records, "\n") + "\n")
	c.write("topics.json", `{"topics":[{"topic":"tp_re_01"}],"version":1}`)
	proposal := c.admin(tool, "--generate --topics-to-move-json-file topics.json --broker-list 0,1").succeed("")
	plan := regexp.MustCompile(`Proposed partition reassignment configuration\s+(\{.*\})`).FindStringSubmatch(proposal)
	if plan == nil || !strings.Contains(plan[1], `"replicas":[1]`) {
		c.t.Fatalf("no plan that uses broker 1:\n%s", proposal)
	}
	c.write("plan.json", plan[1])
	c.admin(tool, "--execute --reassignment-json-file plan.json").succeed("", "Successfully started")
	testnode.Until(c.t, timeout, "the reassignment completes", func() error {
		output := c.admin(tool, "--verify --reassignment-json-file plan.json").succeed("")
		if len(regexp.MustCompile(`tp_re_01-\d (is )?completed`).FindAllString(output, -1)) != 5 {
			return fmt.Errorf("--verify prints:\n%s", output)
		}
		return nil
	})
	c.admin("kafka-topics", "--describe --topic tp_re_01").succeed("", "Leader: 1\tReplicas: 1\tIsr: 1")
	c.consume("tp_re_01", records, "--from-beginning")
}

func (c *cluster) failOver() {
	const topic = "tp_demo_02"
	c.startBroker(2)
	c.admin("kafka-topics", "--create --topic "+topic+" --partitions 2 --replication-factor 3").succeed("", "Created topic")
	before, text := c.waitForState(topic, inSync(3))
	shell := c.shell()
	shell.send("sync /\nget -w " + statePath(topic) + "\n")
	shell.waitFor(text)
	var kazoo *process
	if c.oldTools {
		kazoo = c.kazoo(strings.TrimPrefix(statePath(topic), chroot))
		kazoo.waitFor("FIRST " + text)
	}

	c.brokers[before.Leader].kill()
	after, text := c.waitForState(topic, inSync(2))
	if after.Leader == before.Leader || slices.Contains(after.ISR, before.Leader) {
		c.t.Fatalf("the state is %s after broker %d was killed", text, before.Leader)
	}
	shell.waitFor("type:NodeDataChanged path:" + statePath(topic))
	shell.succeed("sync /\nget "+statePath(topic)+"\n", text)
	if kazoo != nil {
		kazoo.waitFor("CHANGED " + text)
		kazoo.succeed("")
	}

	c.startBroker(before.Leader)
	if state, text := c.waitForState(topic, inSync(3)); state.Leader != after.Leader {
		c.t.Fatalf("the leader changed before the election: %s", text)
	}
	c.admin("kafka-preferred-replica-election", "").succeed("")
	c.waitForState(topic, func(s partitionState) bool { return s.Leader == before.Leader })
}

// kazoo starts a watch with the library that TestDownload in test/kafka/clients installs.
func (c *cluster) kazoo(path string) *process {
	c.t.Helper()
	home, err := os.UserCacheDir()
	if suites := os.Getenv("SUITES_HOME"); suites != "" {
		home, err = suites, nil
	}
	if err != nil {
		c.t.Fatal(err)
	}
	python := filepath.Join(home, "weir-tests", "kazoo-2.10.0", "bin", "python")
	if _, err := os.Stat(python); err != nil {
		c.t.Fatalf("kazoo is not installed: run make interop-deps (%v)", err)
	}
	script, err := filepath.Abs("testdata/watch.py")
	if err != nil {
		c.t.Fatal(err)
	}
	return c.launch(python, script, c.connectString(), path)
}

func (c *cluster) loseReplicas() {
	const topic, refusal = "tp_demo_03", "NotEnoughReplicasException"
	c.admin("kafka-topics", "--create --topic "+topic+" --partitions 1 --replication-factor 3 --config min.insync.replicas=2").succeed("")
	state, _ := c.waitForState(topic, inSync(3))
	records := numbers(10)
	c.producer(topic).succeed(strings.Join(records, "\n") + "\n")
	for id, broker := range c.brokers {
		if id != state.Leader {
			broker.kill()
		}
	}
	c.waitForState(topic, inSync(1))

	flags := []string{"--sync", "--message-send-max-retries", "1"}
	if c.oldTools { // its --sync has no effect, and the runner turns its log off
		flags = append(flags, "--producer-property", "producer.type=sync")
	}
	output, code := c.producer(topic, flags...).finish("refused\n")
	if code == 0 || !strings.Contains(output, refusal) {
		c.t.Fatalf("the producer exits with code %d:\n%s", code, output)
	}
	if !c.oldTools {
		if last := output[strings.LastIndex(strings.TrimSpace(output), "\n")+1:]; !strings.Contains(last, refusal) {
			c.t.Fatalf("the final error does not name the cause:\n%s", output)
		}
		// The warning must not wait for the end of the retries.
		retrying := c.producer(topic, "--command-property", "delivery.timeout.ms=600000", "--timeout", "0")
		retrying.send("refused\n")
		retrying.waitFor(refusal)
		retrying.kill()
	}
	c.consume(topic, records, "--partition", "0", "--offset", "earliest")
}
