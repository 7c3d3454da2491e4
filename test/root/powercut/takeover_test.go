package powercut

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/journal"
	"weir/test/harness/loopfs"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

const doubtLine = "cannot tell whether the journal"

// program is another one that opens Weir's directories.
type program struct {
	system testnode.System
	binary string
}

func TestTakeoverAndReturn(t *testing.T) {
	for name, killed := range map[string]bool{"stopped": false, "killed": true} {
		t.Run("kafka/"+name, func(t *testing.T) { testTakeover(t, program{testnode.Apache, ""}, killed) })
		t.Run("release/"+name, func(t *testing.T) {
			testTakeover(t, program{testnode.Ours, released.Binary(t)}, killed)
		})
	}
}

func testTakeover(t *testing.T, other program, killed bool) {
	r := newRigOn(t, 1, loopfs.Ext4)
	n := r.cluster.Nodes[0]
	n.SetProp(t, "log.cleaner.backoff.ms", "200")
	n.LogDirs = append(n.LogDirs, n.LogDirs[0]+"-2")
	n.SetProp(t, "log.dirs", n.LogDirs[0]+","+n.LogDirs[1])
	r.runProgram(n.Binary(), "storage", "format", "-c", n.Properties(), "-t", testnode.ClusterID, "--ignore-formatted")
	r.start()
	r.create(nil, "plain", "recreated", "transactions")
	eager := map[string]*string{"cleanup.policy": new("compact"), "min.cleanable.dirty.ratio": new("0.001")}
	r.create(eager, "compacted")
	r.write("plain", "1", "2")
	r.write("recreated", "deleted 1", "deleted 2")
	r.writeWithKey("compacted", "a", time.Now().AddDate(0, -1, 0), "superseded 1", "superseded 2", "a")
	r.newProducer("transactions").commit("1")
	r.setOffset("plain", 2)
	r.expectTokens(n, len(n.LogDirs))
	if killed {
		n.Kill(t)
	}

	outdates := killed && other.system == testnode.Apache
	if outdates {
		r.removeAll(n, journal.GuardFolder)
	}
	r.runAs(other.system, other.binary)
	if left := r.findFiles(n, journal.GuardFolder); !killed && len(left) > 0 {
		t.Fatalf("a clean stop has left %q", left)
	}
	r.expectCommitted("recreated", "deleted 1", "deleted 2")
	r.expectCommitted("compacted", "superseded 1", "superseded 2", "a")
	r.expectOffset("plain", 2)
	r.write("plain", "3")
	r.newProducer("transactions").commit("2")
	r.setOffset("plain", 3)
	r.remove("recreated")
	r.create(nil, "recreated")
	r.write("recreated", "new")
	r.writeWithKey("compacted", "b", time.Now(), "b") // rolls the segment, which is a month old
	testnode.Until(t, timeout, "a compaction", func() error {
		if r.holds(n, "compacted-0/*.log", "superseded") {
			return errors.New("superseded records are left")
		}
		return nil
	})
	if killed {
		r.writeBack()
		r.cutAllPower()
	}

	if outdates {
		r.expectRefusal(n, program{testnode.Ours, testnode.Binary(t)}, doubtLine)
		r.removeAll(n, journal.FilePrefix+"*")
	}
	r.runAs(testnode.Ours, testnode.Binary(t))
	r.write("plain", "4")
	r.expectTokens(n, len(n.LogDirs))
	r.cutAllPower() // the new journal counts again
	r.start()
	r.expectCommitted("plain", "1", "2", "3", "4")
	r.expectCommitted("recreated", "new")
	r.expectCommitted("compacted", "a", "b")
	r.expectCommitted("transactions", "1", "2")
	r.expectOffset("plain", 3)
}

// TestKafkaTruncates leaves a journal with records that Apache Kafka then removes from a follower.
func TestKafkaTruncates(t *testing.T) {
	r := newRigOn(t, 3, loopfs.XFS)
	first, second, third := r.cluster.Nodes[0], r.cluster.Nodes[1], r.cluster.Nodes[2]
	r.start()
	r.runProgram(testnode.Binary(t), "topics", "--bootstrap-server", third.Addr, "--create", "--topic", "t",
		"--replica-assignment", "1:2", "--config", "min.insync.replicas=1",
		"--config", "unclean.leader.election.enable=true")
	r.awaitInSync(third, 1, 2)
	r.write("t", "kept")
	second.Stop(t)
	r.write("t", "dropped 1", "dropped 2")
	first.Kill(t)
	if !r.holds(first, journal.FilePrefix+"*", "dropped 2") {
		t.Fatal("the journal lacks the records")
	}
	second.Start(t)
	r.awaitInSync(third, 2)

	r.removeAll(first, journal.GuardFolder)
	first.Become(t, testnode.Apache)
	first.Start(t)
	r.awaitInSync(third, 1, 2)
	r.writeBack()
	r.cutAllPower()

	r.expectRefusal(first, program{testnode.Ours, testnode.Binary(t)}, doubtLine)
	if r.holds(first, "t-0/*.log", "dropped") || !r.holds(first, "t-0/*.log", "kept") {
		t.Fatal("the log is not as Apache Kafka has left it")
	}
	if !r.holds(first, journal.FilePrefix+"*", "dropped 2") {
		t.Fatal("the journal was discarded")
	}
	r.removeAll(first, journal.FilePrefix+"*")
	r.start()
	r.write("t", "new")
	r.expectCommitted("t", "kept", "new")
}

// cutAfterWrite leaves a record only in the journal.
func (r *rig) cutAfterWrite(n *testnode.Node, value string) {
	r.Helper()
	r.writeBack()
	r.write("t", value)
	r.cutAllPower()
	if r.holds(n, "t-0/*.log", value) {
		r.Fatal("the segment lost nothing; did another program call sync?")
	}
}

// Apache Kafka removes the token before it meets the guard, just as an operator who tidies *.deleted does.
func TestKafkaRefusesUntilWeirHasReplayed(t *testing.T) {
	r := newRigOn(t, 1, loopfs.Ext4)
	n := r.cluster.Nodes[0]
	r.start()
	r.create(nil, "t")
	r.write("t", "old")
	r.cutAfterWrite(n, "only in the journal")
	r.expectRefusal(n, program{testnode.Apache, ""}, journal.GuardFolder)
	r.expectTokens(n, 0)
	r.runAs(testnode.Ours, testnode.Binary(t))
	r.runAs(testnode.Apache, "")
	r.expectCommitted("t", "old", "only in the journal")
}

func TestReleasesReplayEachOthersJournals(t *testing.T) {
	r := newRigOn(t, 1, loopfs.Ext4)
	n := r.cluster.Nodes[0]
	r.start()
	r.create(nil, "t")
	want := []string{"old"}
	r.write("t", want...)
	for i, binary := range []string{released.Binary(t), testnode.Binary(t), released.Binary(t)} {
		want = append(want, fmt.Sprint("in segment ", i), fmt.Sprint("only in journal ", i))
		r.write("t", want[len(want)-2]) // the first write after a crash may sync the segment itself
		r.cutAfterWrite(n, want[len(want)-1])
		r.runAs(testnode.Ours, binary)
		r.expectCommitted("t", want...)
	}
}

// expectRefusal starts a program on a node that is down, and waits until it has ended with a message.
func (r *rig) expectRefusal(n *testnode.Node, p program, text string) {
	r.Helper()
	refused := r.watchLog(n, text)
	n.Become(r, p.system)
	n.SetBinary(p.binary)
	n.Launch(r)
	select {
	case <-n.Gone():
	case <-time.After(timeout):
		r.Fatalf("node %d has not ended", n.ID)
	}
	r.check(refused())
}

func (r *rig) removeAll(n *testnode.Node, pattern string) {
	for _, path := range r.findFiles(n, pattern) {
		r.check(os.Remove(path))
	}
}

// TestOfflineCommandsKeepTheJournal runs the commands that open a stopped node's files between a cut and the replay.
func TestOfflineCommandsKeepTheJournal(t *testing.T) {
	r := newRigOn(t, 3, loopfs.Ext4)
	n := r.cluster.Nodes[0]
	r.start()
	r.runProgram(n.Binary(), "topics", "--bootstrap-server", n.Addr, "--create", "--topic", "t",
		"--replica-assignment", "1", "--config", "min.insync.replicas=1")
	r.write("t", "old")
	r.writeBack()
	r.write("t", "only in the journal")
	r.cutAllPower()
	if r.holds(n, "t-0/*.log", "only in the journal") {
		t.Fatal("the segment lost nothing; did another program call sync?")
	}
	metadata := filepath.Join(n.LogDirs[0], "__cluster_metadata-0")
	const segment = "00000000000000000000.log"
	for _, args := range [][]string{
		{"storage", "info", "-c", n.Properties()},
		{"storage", "format", "-c", n.Properties(), "-t", testnode.ClusterID, "--ignore-formatted"},
		{"server", n.Properties(), "--check"},
		{"adopt", n.Properties()},
		{"dump-log", "--files", filepath.Join(metadata, segment), "--cluster-metadata-decoder"},
		{"metadata-shell", "--snapshot", filepath.Join(metadata, segment), "ls"},
		{"recover-quorum", "-c", n.Properties(), "--execute"},
		{"recover-quorum", "-c", n.Properties(), "--undo"},
	} {
		r.runProgram(n.Binary(), args...)
		r.expectTokens(n, 1)
	}
	r.replayAlone(n)
	if !r.holds(n, "t-0/*.log", "only in the journal") {
		t.Fatal("the journal was not replayed")
	}
}

// The manual repairs a damaged metadata log by moving its folder away, which takes the token along.
func TestJournalOutlivesMetadataLog(t *testing.T) {
	r := newRigOn(t, 3, loopfs.XFS)
	n := r.cluster.Nodes[0]
	r.start()
	r.runProgram(n.Binary(), "topics", "--bootstrap-server", n.Addr, "--create", "--topic", "t",
		"--replica-assignment", "1", "--config", "min.insync.replicas=1")
	r.write("t", "1", "2")
	r.cutAllPower()
	for _, name := range []string{"__cluster_metadata-0", ".weir-committed"} {
		r.runProgram("mv", filepath.Join(n.LogDirs[0], name), n.Dir)
	}
	r.start()
	r.expectCommitted("t", "1", "2")
}

// replayAlone lets a node replay its journal while no other one runs, and kills it.
func (r *rig) replayAlone(n *testnode.Node) {
	loading := r.watchLog(n, "loading logs")
	n.Launch(r)
	testnode.Until(r, timeout, "the end of the replay", loading)
	n.Kill(r)
}

func (r *rig) expectTokens(n *testnode.Node, want int) {
	r.Helper()
	testnode.Until(r, testnode.Patience, fmt.Sprint(want, " tokens"), func() error {
		isOther := func(path string) bool { return !journal.IsToken(filepath.Base(path)) }
		if tokens := slices.DeleteFunc(r.findFiles(n, "__cluster_metadata-0/*"), isOther); len(tokens) != want {
			return fmt.Errorf("got %q", tokens)
		}
		return nil
	})
}

// holds reports whether one of a node's files contains a text.
func (r *rig) holds(n *testnode.Node, pattern, text string) bool {
	return slices.ContainsFunc(r.findFiles(n, pattern), func(path string) bool {
		data, err := os.ReadFile(path)
		r.check(vfs.IgnoreMissing(err)) // a compaction is replacing it
		return bytes.Contains(data, []byte(text))
	})
}

// awaitInSync waits until one node sees that these replicas of the topic t are in sync, and that one of them leads.
func (r *rig) awaitInSync(asked *testnode.Node, want ...int32) {
	r.Helper()
	admin := asked.Admin(r)
	testnode.Until(r, timeout, fmt.Sprint("the ISR ", want), func() error {
		topics, err := admin.ListTopics(r.Context(), "t")
		p := topics["t"].Partitions[0]
		if err == nil && (p.Leader < 0 || !slices.Equal(slices.Sorted(slices.Values(p.ISR)), want)) {
			return fmt.Errorf("got %+v", p)
		}
		return err
	})
}

func (r *rig) writeWithKey(topic, key string, at time.Time, values ...string) {
	r.Helper()
	client := r.connect(kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	for _, value := range values {
		record := &kgo.Record{Key: []byte(key), Value: []byte(value), Timestamp: at}
		r.check(client.ProduceSync(r.newContext(), record).FirstErr())
	}
}

// remove deletes a topic, and waits until no node can take records for it.
func (r *rig) remove(topic string) {
	deleted, err := r.admin.DeleteTopics(r.newContext(), topic)
	r.check(errors.Join(err, deleted.Error()))
	for _, n := range r.cluster.Nodes {
		testnode.Until(r, timeout, "the deletion of "+topic, func() error {
			if left := r.findFiles(n, topic+"-?"); len(left) > 0 {
				return fmt.Errorf("%q are left", left)
			}
			return nil
		})
	}
}
