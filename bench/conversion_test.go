package bench

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/tool/adopt"
	"weir/test/harness/testnode"
)

var conversionFlag = flag.Bool("conversion", false, "run TestConversion")

// TestConversion times weir adopt --convert and --undo on a broker of Kafka 1.0 with 5,000 partitions. Its segments are
// sparse files of 1 GiB, so a conversion that read or copied records would not finish.
func TestConversion(t *testing.T) {
	if !*conversionFlag {
		t.Skip("creates 5,000 logs: make bench-limits")
	}
	const topics, perTopic, limit = 100, 50, 30 * time.Second
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		must(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
		return path
	}
	delta := image.NewDelta(image.New())
	must(delta.Replay(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: 21}}))
	for i := range topics {
		name, id := fmt.Sprint("topic", i), uuid.UUID{1, byte(i)}
		must(delta.Replay(records.Versioned{Record: &records.TopicRecord{Name: name, TopicID: id}}))
		for index := range int32(perTopic) {
			p := records.NewPartitionRecord()
			p.TopicID, p.PartitionID, p.Replicas, p.ISR, p.Leader, p.LeaderEpoch = id, index, []int32{0, 1}, []int32{0}, -1, 1
			log := fmt.Sprintf("data/%s-%d/", name, index)
			write(log+"leader-epoch-checkpoint", "0\n1\n0 0\n")
			must(delta.Replay(records.Versioned{Record: &p}), os.Truncate(write(log+"00000000000000000000.log", ""), 1<<30))
		}
	}
	write("data/meta.properties", "version=0\nbroker.id=0\n")
	write("data/.kafka_cleanshutdown", "")
	file, export := write("server.properties", fmt.Sprintf("zookeeper.connect=127.0.0.1:%d\nlog.dirs=%s/data\n", testnode.FreePort(t), dir)), filepath.Join(dir, "export")
	must(adopt.WriteExport(vfs.OS(), export, &convert.Export{ClusterID: "bench", Image: delta.Image()}))
	testnode.Binary(t)
	for _, step := range []struct {
		args    []string
		stamped int
	}{{[]string{"--convert", export}, topics * perTopic}, {[]string{"--undo"}, 0}} {
		start := time.Now()
		out := testnode.Weir(t, "", append([]string{"adopt", file}, step.args...)...)
		testnode.CheckDuration(t, step.args[0], time.Since(start), limit)
		stamped, err := filepath.Glob(filepath.Join(dir, "data/*/partition.metadata"))
		if want := step.stamped; out.Code != 0 || err != nil || len(stamped) != want {
			t.Fatalf("%d of %d logs have a topic id; %v, %+v", len(stamped), want, err, out)
		}
	}
}
