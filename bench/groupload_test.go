package bench

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

var groupLoadFlag = flag.Bool("group-load", false, "run TestGroupLoad")

const (
	wideGroupID      = "wide"
	wideGroupMembers = 100
	wideGroupTopics  = 1000
)

// TestGroupLoad compares the CPU time in which Weir and Apache Kafka load the same __consumer_offsets: that of a
// consumer group whose members name many topics and are replaced one after the other. The load is what a start with the
// group costs more than one without. Kafka's loader thread alone is the stricter bound, as it leaves out the JVM's
// compilers and garbage collector.
func TestGroupLoad(t *testing.T) {
	if !*groupLoadFlag {
		t.Skip("takes minutes: make bench-groups")
	}
	node := oneNode{testnode.New(t, testnode.Options{Stock: true, Props: map[string]string{
		"offsets.topic.num.partitions": "1", "group.consumer.assignment.interval.ms": "0",
		"group.consumer.session.timeout.ms": "900000", "group.consumer.max.session.timeout.ms": "900000",
	}})}
	startCoordinator(t, node, testnode.Ours)
	var topics []string
	c := mustDial(t, node)
	for i := range wideGroupTopics {
		topics = append(topics, fmt.Sprintf("events.customer-%05d", i))
		if err := c.createTopic(topics[i], 1, 1); err != nil {
			t.Fatal(err)
		}
	}
	c.close()
	poll(t, readyLimit, "the last topic's directory", func() error {
		_, err := os.Stat(filepath.Join(node.LogDirs[0], topics[len(topics)-1]+"-0"))
		return err
	})
	node.Stop(t)
	weirWithout, kafkaWithout := measureStart(t, node, testnode.Ours, 0), measureStart(t, node, testnode.Apache, 0)

	startCoordinator(t, node, testnode.Ours)
	replaceMembers(t, node, topics)
	node.Stop(t)
	size := offsetsLogBytes(t, node)
	weir, kafka := measureStart(t, node, testnode.Ours, wideGroupMembers), measureStart(t, node, testnode.Apache, wideGroupMembers)
	if after := offsetsLogBytes(t, node); after != size {
		t.Fatalf("the log had %d bytes before the loads and has %d", size, after)
	}

	load := weir.process - weirWithout.process
	t.Logf("CPU seconds for %.1f MB of __consumer_offsets", float64(size)/1e6)
	t.Logf("Weir:  load %.2f (start with the group %.2f, without %.2f)", load, weir.process, weirWithout.process)
	t.Logf("Kafka: load %.2f (start with the group %.2f, without %.2f); its loader thread alone %.2f",
		kafka.process-kafkaWithout.process, kafka.process, kafkaWithout.process, kafka.loader-kafkaWithout.loader)
	if load >= kafka.loader-kafkaWithout.loader {
		t.Error("Weir's load takes more CPU time than Kafka's loader thread")
	}
}

// startCoordinator starts the node as a system, and waits until it serves the group.
func startCoordinator(t *testing.T, node oneNode, system testnode.System) {
	t.Helper()
	node.Become(t, system)
	node.Launch(t)
	node.Ready(t)
	(&Bench{T: t, System: node}).coordinator(wideGroupID)
	c := mustDial(t, node)
	defer c.close()
	pollEvery(t, 50*time.Millisecond, 10*time.Minute, "the coordinator has loaded", func() error {
		_, err := c.committed(wideGroupID)
		return err
	})
}

// startCost is CPU time in seconds.
type startCost struct{ process, loader float64 }

// measureStart runs the node until it serves the group, and checks that the group has its members.
func measureStart(t *testing.T, node oneNode, system testnode.System, members int) startCost {
	t.Helper()
	startCoordinator(t, node, system)
	defer node.Stop(t)
	cost := startCost{process: cpu(t, node)}
	if system == testnode.Apache {
		cost.loader = loaderSeconds(t, node.PID())
	}
	c := mustDial(t, node)
	defer c.close()
	var resp kmsg.ConsumerGroupDescribeResponse
	if err := c.ask(&kmsg.ConsumerGroupDescribeRequest{Groups: []string{wideGroupID}}, &resp); err != nil {
		t.Fatal(err)
	}
	if g := resp.Groups[0]; len(g.Members) != members || members > 0 && g.State != "Stable" {
		t.Fatalf("%s has %d members in state %q, error code %d", system, len(g.Members), g.State, g.ErrorCode)
	}
	return cost
}

// loaderSeconds returns the CPU time of Apache Kafka's scheduler threads. One of them is the loader; the others do the
// same in a start without the group.
func loaderSeconds(t *testing.T, pid int) (seconds float64) {
	t.Helper()
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	for _, dir := range threads {
		if name, err := os.ReadFile(filepath.Join(dir, "comm")); err != nil || !strings.HasPrefix(string(name), "kafka-scheduler") {
			continue // another thread, or one that has ended
		}
		var nanoseconds float64
		stat, _ := os.ReadFile(filepath.Join(dir, "schedstat"))
		if _, err := fmt.Sscan(string(stat), &nanoseconds); err != nil {
			t.Fatalf("%s/schedstat: %v", dir, err)
		}
		seconds += nanoseconds / 1e9
	}
	if seconds == 0 {
		t.Fatal("Apache Kafka has no loader thread")
	}
	return seconds
}

func offsetsLogBytes(t *testing.T, node oneNode) (size int64) {
	t.Helper()
	segments, _ := filepath.Glob(filepath.Join(node.LogDirs[0], "__consumer_offsets-0", "*.log"))
	for _, path := range segments {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		size += info.Size()
	}
	return size
}

// wideMember confirms in its next heartbeat whatever it is assigned.
type wideMember struct {
	id    string
	epoch int32
	owned []kmsg.ConsumerGroupHeartbeatRequestTopic
}

// heartbeat reports whether the response changed anything.
func (m *wideMember) heartbeat(t *testing.T, c *conn, topics []string) (changed bool) {
	req := kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: wideGroupID, MemberID: m.id, MemberEpoch: m.epoch, RebalanceTimeoutMillis: -1,
		Topics: append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, m.owned...),
	}
	if m.epoch == 0 {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames = 900_000, topics
	}
	var resp kmsg.ConsumerGroupHeartbeatResponse
	if err := c.ask(&req, &resp); err != nil || resp.ErrorCode != 0 {
		t.Fatalf("heartbeat of %s: %v", m.id, cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode)))
	}
	changed, m.epoch = resp.MemberEpoch != m.epoch || resp.Assignment != nil, resp.MemberEpoch
	if resp.Assignment != nil {
		m.owned = nil
		for _, a := range resp.Assignment.Topics {
			m.owned = append(m.owned, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: a.TopicID, Partitions: a.Partitions})
		}
	}
	return changed
}

// replaceMembers forms the group and then does a rolling restart. The group settles after each leave and each join.
func replaceMembers(t *testing.T, node oneNode, topics []string) {
	c := mustDial(t, node)
	defer c.close()
	var members []*wideMember
	settle := func() {
		for changed := true; changed; {
			changed = false
			for _, m := range members {
				changed = m.heartbeat(t, c, topics) || changed
			}
		}
	}
	for i := range wideGroupMembers {
		members = append(members, &wideMember{id: fmt.Sprint("first-", i)})
	}
	settle()
	for i := range wideGroupMembers {
		members[0].epoch = -1
		members[0].heartbeat(t, c, topics)
		members = members[1:]
		settle()
		members = append(members, &wideMember{id: fmt.Sprint("second-", i)})
		settle()
	}
}
