package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

// rebuild replaces the node's data with the newest point of a backup, and starts the node.
func (c *cluster) rebuild(t *testing.T, backup, clusterID string) *session {
	c.reformat(t, clusterID)
	c.readBackup(t, backup, "restore --execute --config", c.broker.Properties())
	return c.start(t)
}

func (r release) rebuildFromBackup(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: backedUp}.restore(t, binary)
	s := c.rebuild(t, encryptedBackup, otherClusterID)
	check(t, s.checkAccess(s.login(users[0].password())))
	return s.finishRestore()
}

func (r release) restoreIntoRunningCluster(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: backedUp}.restore(t, binary)
	c.reformat(t, otherClusterID)
	s := c.start(t)
	c.broker.UseKafkasMinimum(t) // a restore keeps the target's own value, which was this when the facts were recorded
	s.runTool("restore --point 1 --execute --yes", c.backupFlags("--from", plainBackup)...)
	return s.finishRestore()
}

// writeUnfinishedRestores leaves a rebuilt cluster into which another topic was restored, and a backup of that cluster.
// The topics still wait for their retention, and up to 0.8 the share group for its position.
func (r release) writeUnfinishedRestores(t *testing.T, binary string) {
	source := fixture{release: r, layout: backedUp}.restore(t, binary)
	c := fixture{release: r, layout: restoring}.newCluster(t, binary)
	c.reformat(t, otherClusterID)
	source.readBackup(t, plainBackup, "restore --execute --config", c.broker.Properties())
	s := c.start(t)
	s.runTool("restore --execute --topic events --as old-events", source.backupFlags("--from", plainBackup)...)
	s.takeBackup(plainBackup)
	c.stop(t)
	c.save(t)
}

func (r release) finishRestores(t *testing.T, binary string) facts {
	s := fixture{release: r, layout: restoring}.restore(t, binary).start(t)
	if !r.hasFormat6() { // its holds are offsets, which only release 0.8 can finish
		return s.unfinishedState()
	}
	return s.finishRestore()
}

// rebuildUnfinishedRestores checks that the work for --finish also survives in the release's points.
func (r release) rebuildUnfinishedRestores(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: restoring}.restore(t, binary)
	return c.rebuild(t, plainBackup, testnode.ClusterID).finishRestore()
}

// A restore chooses these itself.
var (
	topicIDOrBookkeeping = regexp.MustCompile(`^topic |^config "__|^config "" weir\.`)
	leaderEpoch          = regexp.MustCompile(` epoch=\d+`)
)

const unfinishedPrefix = "unfinished: "

// unfinishedState returns the restored records, and the topics' settings before weir restore --finish.
func (s *session) unfinishedState() (f facts) {
	for _, line := range slices.DeleteFunc(s.topicState(), topicIDOrBookkeeping.MatchString) {
		f = append(f, unfinishedPrefix+leaderEpoch.ReplaceAllString(line, ""))
	}
	return f
}

// finishRestore returns the restored state, and the topics' settings before and after weir restore --finish.
func (s *session) finishRestore() facts {
	f := s.unfinishedState()
	for range 2 { // after a rebuild by 0.8 or earlier, the first run only gives share groups their positions
		s.runTool("restore --finish --execute --yes")
	}
	topics, err := s.admin.ListTopics(s.t.Context())
	check(s.t, err)
	s.createTopic("later", 1, nil)
	s.produce(s.client, "later", "k", nil) // so the broker has applied all earlier changes
	configs, err := s.admin.DescribeTopicConfigs(s.t.Context(), topics.Names()...)
	check(s.t, err)
	f.addConfigs(configs, kmsg.ConfigSourceDynamicTopicConfig)
	return slices.Concat(f, s.offsetState("classic", "consumer", "empty"), s.shareOffsetState(), s.accessState())
}

// This tree's command finishes a copy that the last release has begun, and makes another, on that release's broker.
func TestRestoreIntoReleasedBroker(t *testing.T) {
	if !testnode.Full() {
		t.Skip("needs the released binary: set WEIR_FULL=1")
	}
	old, current := released.Binary(t), testnode.Binary(t)
	n := testnode.New(t, testnode.Options{Props: map[string]string{"offsets.topic.num.partitions": "1"}})
	n.SetBinary(old)
	n.Wipe(t)
	n.Start(t)
	run := func(binary, command, want string) {
		t.Helper()
		args := append(strings.Fields(command), "-b", n.Addr)
		out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput()
		if !strings.Contains(string(out), want) || (err != nil) != (want == "unfinished") {
			t.Fatalf("weir %s: %v, want %q in:\n%s", command, err, want, out)
		}
	}
	dir := testnode.TempDir(t)
	run(old, "topic create t --yes -c retention.ms=7777777 -c delete.retention.ms=0", "")
	for _, value := range []string{"a", "b", "c"} {
		run(old, "produce t "+value, "")
		run(old, "backup --to "+dir, "")
	}
	// The gap is a hole, at which the broker stops if it applies the limit of a mirror.
	chunks, err := filepath.Glob(dir + "/logs/t/*/*.chunk")
	check(t, err, os.Remove(chunks[1]))
	restore := "restore --execute --topic t --from " + dir
	run(old, restore+" --as begun", "unfinished")
	run(current, restore+" --as begun --allow-gaps", "continues")
	run(current, restore+" --as fresh --allow-gaps --rate 200B", "Restored 1 topic")
	run(current, "restore --finish --execute --topic begun", "of 1 topic")

	n.Stop(t)
	n.SetBinary(current)
	n.Start(t)
	run(current, "restore --finish --execute", "of 1 topic")
	for _, name := range []string{"begun", "fresh"} {
		run(current, "consume "+name, "a\nc\n")
		run(current, "topic config "+name+" retention.ms", "7777777")
		run(current, "topic config "+name+" delete.retention.ms", " 0 ")
	}
}
