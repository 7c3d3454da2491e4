package broker_test

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
)

func runningNode(t *testing.T, properties string, disk vfs.FS) *broker.Broker {
	t.Helper()
	b, err := startNode(t, properties, disk, new(logBuffer))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// diskWithTopic returns the disk of a stopped node that has the topic t.
func diskWithTopic(t *testing.T) vfs.FS {
	t.Helper()
	disk := formatted(t, nodeProperties)
	b := runningNode(t, nodeProperties, disk)
	defer stopNode(t, b)
	c := plain(t, b)
	defer c.Close()
	createIn(t, c, "t", 1)
	if err := produceTo(t, c, "t", 0); err != nil {
		t.Fatal(err)
	}
	return disk
}

// storeSetting appends a setting of topic t to the metadata log, as a controller with other rules would.
func storeSetting(t *testing.T, disk vfs.FS, key, value string) {
	t.Helper()
	cfg := &config.Topic{SegmentBytes: 1 << 30, SegmentMs: 1 << 40, SegmentIndexBytes: 1 << 20}
	l, err := storage.Open(storage.Options{FS: disk, Dir: "/data/a/__cluster_metadata-0", Config: cfg, Clock: clock.System{}})
	if err != nil {
		t.Fatal(err)
	}
	r := image.ConfigRecord(image.Resource{Type: image.ResourceTopic, Name: "t"}, key, &value)
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(time.Now().UnixMilli(), nil, records.AppendMetadata(nil, r), nil)
	epoch, _ := l.LatestEpoch()
	_, err = l.Append(b.Build(), storage.Append{Assign: true, LeaderEpoch: epoch, TxnVersion: -1})
	if err := errors.Join(err, l.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestTieredStorageThatCannotBeServedIsRefusedBeforeAnyWrite(t *testing.T) {
	disk := diskWithTopic(t)
	refused := func(properties, want string) {
		var rules []errfs.Rule
		for _, op := range []errfs.Op{errfs.Create, errfs.Write, errfs.Truncate, errfs.Remove, errfs.Rename, errfs.Mkdir, errfs.Lock} {
			rules = append(rules, errfs.Rule{Op: op, Count: 1, Before: func() { t.Errorf("%s: the start did a %s", want, op) }})
		}
		b, err := startNode(t, properties, errfs.Wrap(disk, rules...), new(logBuffer))
		if err == nil {
			stopNode(t, b)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("start: %v, want an error that names %s", err, want)
		}
	}
	refused(nodeProperties+"remote.log.storage.system.enable=true\nremote.log.storage.manager.class.name=a.Plugin\n", "a.Plugin")
	refused(nodeProperties+"weir.remote.storage.url=file:///bucket\nremote.log.metadata.manager.class.name=a.Plugin\n", "remote.log.metadata.manager.class.name")
	storeSetting(t, disk, "remote.storage.enable", "true")
	refused(nodeProperties, "/t-0")
	storeSetting(t, disk, "remote.storage.enable", "false")
	stopNode(t, runningNode(t, nodeProperties, disk))
}

func TestRetiredTopicKeyDoesNotBlockOtherChanges(t *testing.T) {
	disk := diskWithTopic(t)
	storeSetting(t, disk, "message.format.version", "3.0")
	b := runningNode(t, nodeProperties, disk)
	defer stopNode(t, b)
	c := plain(t, b)
	defer c.Close()
	for key, valid := range map[string]bool{"retention.ms": true, "message.format.version": false} {
		res, err := kadm.NewClient(c).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: key, Value: kadm.StringPtr("2")}}, "t")
		if err != nil || valid != (res[0].Err == nil) {
			t.Errorf("setting %s: %+v, %v", key, res, err)
		}
	}
}

func TestNodeStopsWithoutAUsableDirectory(t *testing.T) {
	for want, c := range map[string]struct{ properties, broken string }{
		"metadata directory /data/a":      {nodeProperties, "/data/a/*"},
		"all log directories are offline": {nodeProperties + "metadata.log.dir=/data/m\n", "/data/[ab]/*"},
	} {
		faults := errfs.Wrap(formatted(t, c.properties))
		b := runningNode(t, c.properties, faults)
		faults.Set(errfs.Rule{Op: errfs.Write, Path: c.broken, Err: syscall.EIO})
		select {
		case <-b.Failed():
		case <-time.After(20 * time.Second):
		}
		if err := b.Shutdown(t.Context()); !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), want) {
			t.Errorf("the node stopped with %v, want %q", err, want)
		}
	}
}
