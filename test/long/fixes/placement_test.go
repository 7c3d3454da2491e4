package fixes

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

// reassignLine is a command about partition 0 of a topic.
func reassignLine(topic, replicas, flags string) string {
	return fmt.Sprintf(`echo '{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":%s}]}' | `+
		`weir reassign-partitions $S --reassignment-json-file /dev/stdin %s`, topic, replicas, flags)
}

// expectOutputs runs pairs of a shell line and a pattern for its output, in which white space is single spaces.
func expectOutputs(t *testing.T, r *advice.Rig, pairs ...string) {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if out := r.Run(pair[0]); !regexp.MustCompile(pair[1]).MatchString(strings.Join(strings.Fields(out), " ")) {
			t.Errorf("%s does not print %s:\n%s", pair[0], pair[1], out)
		}
	}
}

func writeMegabytes(r *advice.Rig, topic string, n int) {
	var records []*kgo.Record
	for range 10 * n {
		records = append(records, &kgo.Record{Topic: topic, Value: make([]byte, 100_000)})
	}
	r.Produce(records...)
	r.Remember()
}

func TestCommandsDuringAMoveAndWithADeadBroker(t *testing.T) {
	r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(3)})
	for topic, replicas := range map[string]string{"moving": "1", "rescued": "1:3", "kept": "1:3", "offline": "3,1"} {
		r.Topic(topic, replicas)
	}
	writeMegabytes(r, "moving", 8)
	expectOutputs(t, r,
		reassignLine("moving", "[2]", "--execute --throttle 10"), "at least 9 days",
		reassignLine("moving", "[2]", "--execute --additional --disallow-replication-factor-change"), "do not roll back.*Successfully",
		"weir topic describe moving $S", "1 partition, 1 replica .* reassigning",
		`echo '{"version":1,"topics":[{"topic":"moving"}]}' | weir reassign-partitions $S --generate --topics-to-move-json-file /dev/stdin --broker-list 3`,
		`copies 8 MB.*Proposed.*"replicas":\[3\]`,
		"weir topic add-partitions moving 1 $S --yes", "get offset 0",
		"weir topic trim moving --offset 7 -p 0 $S --dry-run", "reader loses up to .*: 2 by the deletion",
		"weir topics $S --alter --topic moving --partitions 3", "auto.offset.reset.*reader",
		"weir topic list $S", "moving 3 1 ",
	)
	r.Follow(advice.Step{Finding: "a reassignment will take", Fix: "raise the throttles"})
	r.Run(reassignLine("moving", "[2]", "--verify --wait"))

	r.Node(3).Kill(t)
	r.Await("broker 3 is down")
	expectOutputs(t, r,
		reassignLine("rescued", "[1,2]", "--execute --throttle 50000000"), "broker 3 cannot be reached.*Successfully",
		reassignLine("rescued", "[1,2]", "--verify --wait"), "is completed",
		reassignLine("kept", "[1,3,2]", "--execute --throttle 50000000"), "Successfully",
		reassignLine("kept", "[1,3,2]", "--verify --wait"), "is completed",
		reassignLine("offline", "[2]", "--execute"), "no leader to copy from",
		reassignLine("kept", `[1,3,2],"log_dirs":["any","/d","any"]`, "--cancel"), "broker 3 cannot be reached",
		"weir topic create new --replication-factor 3 $S", "a broker is down.*new-0.*3 replicas",
		"weir topic add-partitions offline 1 $S --yes", "skip no records: reader. Topic offline has 3 partitions now.$",
		"weir topic delete offline $S --dry-run", "an unknown number of unread records",
		"weir topic set offline retention.ms=1 $S --dry-run", "offline-0.*reader loses up to 5 ",
		"! weir group seek reader start $S --yes", "no leader for .*offline-0",
		"weir group seek reader start --topic offline:1 $S --dry-run", "5 records again",
	)
	r.Node(3).Start(t)
	r.AwaitGone("throttled")
	r.Verify()
}

func TestLocalTimeDeletesAndSkipsNothing(t *testing.T) {
	r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(1)})
	r.Topic("t", "1")
	t.Setenv("TZ", "Asia/Shanghai")
	hourAgo := time.Now().UTC().Add(7 * time.Hour).Format("2006-01-02T15:04:05.000")
	for _, line := range []string{
		"! weir topic trim t $S --yes --before ", "! weir group seek reader $S --yes ", "weir consume t $S --since ",
		"! weir consumer-groups $S --reset-offsets --group reader --all-topics --execute --to-datetime ",
	} {
		expectOutputs(t, r, line+hourAgo, `7 hours in the future; write \S+\+08:00 for local time`)
	}
	r.Verify()
}

func TestPlacementIsMended(t *testing.T) {
	members := advice.Brokers(3)
	for i, rack := range []string{"east", "east", "north"} {
		members[i].Props = map[string]string{"broker.rack": rack}
	}
	r := advice.Start(t, testnode.ClusterOptions{Members: members})
	r.Topic("t", "1:2,1:3,2:3")
	r.Follow(advice.Step{Finding: "of 1 partition share a rack", Fix: "spread them over the racks"})
	r.Run(reassignLine("t", "[1,2,3]", "--execute --additional"))
	r.Follow(advice.Step{Finding: "different numbers of replicas", Fix: "use a replication factor of"})
}

// limitDisk puts a log directory of a stopped node on a file system of its own.
func limitDisk(t *testing.T, dir, size string) {
	if os.Geteuid() != 0 {
		t.Skip("mounting a small disk needs root")
	}
	if err := errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatalf("mounting a small disk: %v", err)
	}
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	if out, err := exec.Command("sh", "-c", `rm -f "$1".old/.weir-*reserve* && cp -a "$1.old/." "$1"`, "-", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

func TestMovesAndASmallDisk(t *testing.T) {
	members := advice.Brokers(2)
	members[1].LogDirs = 2
	r := advice.Start(t, testnode.ClusterOptions{Members: members, Props: map[string]string{"log.segment.delete.delay.ms": "0"}})
	dir, large, _ := strings.Cut(r.Node(2).Prop("log.dirs"), ",")
	r.Node(2).Stop(t)
	limitDisk(t, dir, "20m")
	limitDisk(t, large, "200m")
	r.Node(2).Start(t)
	onSmallDisk := fmt.Sprintf(`[2],"log_dirs":[%q]`, dir)
	for _, broker := range []string{"2", "1"} {
		topic := "from-" + broker
		r.Topic(topic, broker)
		writeMegabytes(r, topic, 22)
		expectOutputs(t, r, reassignLine(topic, onSmallDisk, "--execute --throttle 100000 --replica-alter-log-dirs-throttle 100000"), "lacks disk space")
		r.Follow(advice.Step{Finding: dir + " of broker 2", Fix: "cancel the move of"})
	}

	r.Topic("growing", "2")
	r.Run(reassignLine("growing", onSmallDisk, "--execute") + " && " + reassignLine("growing", onSmallDisk, "--verify --wait"))
	testnode.Until(t, testnode.Patience, "the cancelled moves have freed their space", func() error {
		left, err := filepath.Glob(filepath.Join(dir, "from-*"))
		if len(left) > 0 {
			return fmt.Errorf("%v remain", left)
		}
		return err
	})
	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err != nil {
		t.Fatal(err)
	}
	writeMegabytes(r, "growing", int(disk.Bavail)*int(disk.Bsize)/1e6-2)
	r.Follow(advice.Step{Finding: dir + " of broker 2", Fix: "to the broker's other disks"})
}
