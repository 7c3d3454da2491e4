package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/broker"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

// startInProcess runs a single node on a disk and a clock that the test controls. Its topic "t" has an old record and a new one.
func startInProcess(t *testing.T, disk vfs.FS, wall clock.Clock, tiered bool) *advice.Rig {
	t.Helper()
	return startWithOldRecords(t, disk, wall, tiered, 1)
}

// startWithOldRecords gives each old record a segment of its own.
func startWithOldRecords(t *testing.T, disk vfs.FS, wall clock.Clock, tiered bool, count int) *advice.Rig {
	t.Helper()
	n := testnode.New(t, testnode.Options{Props: map[string]string{
		"log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0", "log.segment.delete.delay.ms": "0", "log.roll.hours": "1",
		"offsets.topic.num.partitions": "1",
	}})
	if tiered {
		n.SetProp(t, "weir.remote.storage.url", "file://"+testnode.TempDir(t))
		n.SetProp(t, "remote.log.manager.task.interval.ms", "100")
	}
	text, err := os.ReadFile(n.Properties())
	noError(t, err)
	static, _, err := config.Load(n.Properties(), text, nil)
	noError(t, err)
	node, err := static.Node()
	noError(t, err)
	b, err := broker.Start(t.Context(), broker.Options{
		Static: static, Node: node, FS: disk, Clock: wall, Loggers: loggers.New(slog.NewTextHandler(t.Output(), nil), slog.LevelWarn), OpenFiles: 100,
	})
	noError(t, err)
	t.Cleanup(func() { noError(t, b.Shutdown(context.Background())) })
	wantWeir(t, 0, []string{"topics", "--bootstrap-server", n.Addr, "--create", "--topic", "t", "--config", fmt.Sprint("remote.storage.enable=", tiered)})
	writer := n.Client(t, kgo.ClientID("filler"), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.UnknownTopicRetries(-1))
	if _, isSmall := disk.(topicDisk); isSmall {
		awaitSizeHistory(t, n)
	}
	for i := range count {
		at := time.Now().Add(time.Duration(2*i-150) * time.Hour)
		old := &kgo.Record{Topic: "t", Value: make([]byte, topicDiskBytes*9/10/count), Timestamp: at}
		noError(t, writer.ProduceSync(t.Context(), old).FirstErr())
		n.Backdate(t, "t", time.Now().Add(-150*time.Hour))
	}
	produceValues(t, n, "t", "new")
	r := advice.New(t, n)
	r.Topic("bystander", "1")
	return r
}

// awaitSizeHistory waits until the broker would notice a topic's growth. That takes a reading of the disk after the
// topic was created, because the first size of a topic does not count as growth.
func awaitSizeHistory(t *testing.T, n *testnode.Node) {
	t.Helper()
	c, err := client.Connect(client.Options{Bootstrap: n.Addr})
	noError(t, err)
	defer c.Close()
	var lengths []int64
	testnode.Until(t, testnode.Patience, "the broker records sizes", func() error {
		f := load.ReadForecast(t.Context(), c, n.ID, n.ID)
		if len(f.Dirs) > 0 {
			lengths = append(lengths, f.Dirs[0].WatchedMs)
		}
		if len(lengths) == 0 || lengths[len(lengths)-1] == lengths[0] {
			return fmt.Errorf("%+v", f)
		}
		return nil
	})
}

func awaitOnlyTheNewRecord(t *testing.T, n *testnode.Node) {
	t.Helper()
	admin := n.Admin(t)
	testnode.Until(t, testnode.Patience, "the old record is deleted", func() error {
		starts, err := admin.ListStartOffsets(t.Context(), "t")
		if err == nil && starts["t"][0].Offset != 1 {
			err = fmt.Errorf("%+v", starts)
		}
		return err
	})
	produceValues(t, n, "t", "later")
	wantValues(t, n, "t", "new", "later")
}

const topicDiskBytes = 500_000

// topicDisk is as full as the segments of topic "t" would make a disk of topicDiskBytes.
type topicDisk struct{ vfs.FS }

func (topicDisk) Free(dir string) (free, total uint64, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "t-0", "*.log*"))
	free = topicDiskBytes
	for _, name := range files {
		if info, err := os.Stat(name); err == nil { // retention may have removed it
			free -= min(free, uint64(info.Size()))
		}
	}
	return free, topicDiskBytes, err
}

func TestPrintedRetentionFreesAFullDisk(t *testing.T) {
	t.Parallel()
	r := startInProcess(t, topicDisk{vfs.OS()}, clock.System{}, false)
	r.Follow(advice.Step{Finding: "% full", Fix: "only if it has older records", Loses: []string{"t"}})
	awaitOnlyTheNewRecord(t, r.Node(1))
}

func TestPrintedQuotaAndCapEndTheGrowthOfATopic(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	r := startWithOldRecords(t, topicDisk{vfs.OS()}, clock.System{}, false, 6)
	r.Follow(advice.Step{Finding: "% full", Fix: "limit the writer", Stays: true, Prints: "filler"})
	r.Follow(advice.Step{Finding: "% full", Fix: "can exceed that by a segment", Loses: []string{"t"}})
}

func TestPrintedLocalRetentionFreesAFullDiskWithoutALoss(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	startInProcess(t, topicDisk{vfs.OS()}, clock.System{}, true).Follow(advice.Step{Finding: "% full", Fix: "on the local disks"})
}

func TestPrintedClockToleranceResumesDeletion(t *testing.T) {
	t.Parallel()
	wall := &clock.Skewed{Clock: clock.System{}}
	r := startInProcess(t, vfs.OS(), wall, false)
	wall.StepWall(24 * time.Hour) // by this clock, the old record has passed the week of retention.ms
	r.Follow(advice.Step{Finding: "has suspended deletion by time", Fix: "tolerate", Loses: []string{"t"}})
	awaitOnlyTheNewRecord(t, r.Node(1))
}
