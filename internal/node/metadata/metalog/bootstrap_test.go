package metalog

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/kraft"
)

// The files are those of Apache Kafka 4.4.0's format: with static voters, --standalone and --no-initial-controllers.
func TestBootstrapInFirstSnapshot(t *testing.T) {
	want := Levels{"metadata.version": 33, "eligible.leader.replicas.version": 1, "group.version": 1, "share.version": 2,
		"streams.version": 1, "transaction.version": 2}
	for _, kind := range []string{"static", "standalone", "joining"} {
		raw, err := os.ReadFile("testdata/apache-4.4.0-" + kind + ".checkpoint")
		if err != nil {
			t.Fatal(err)
		}
		disk := newDisk(t)
		if err := errors.Join(WriteBootstrap(disk, "meta", topics("older"), 0), disk.MkdirAll("meta/"+PartitionDir, 0o755),
			vfs.WriteFileAtomic(disk, "meta/"+SnapshotName(kraft.Position{}), raw)); err != nil {
			t.Fatal(err)
		}
		if err := Peek(disk, "meta", func(v records.Versioned) { t.Errorf("%s: Peek takes %v for state", kind, v.Record) }); err != nil {
			t.Fatal(err)
		}
		n := open(t, disk, nil)
		n.poll()
		recs, err := n.Bootstrap()
		got := Levels{}
		for _, r := range recs {
			got.Add(r)
		}
		if err != nil || len(recs) != len(want) || !maps.Equal(got, want) || len(n.loaded) > 0 {
			t.Errorf("%s: %v, %v; loaded %v", kind, got, err, n.loaded)
		}
	}
}

func TestDamagedFirstSnapshotBehindALaterOne(t *testing.T) {
	disk := newDisk(t)
	later := Content{ID: kraft.Position{Offset: 5, Epoch: 1}, Records: slices.Values(topics("a"))}
	if err := errors.Join(InstallSnapshot(disk, "meta", later, 0),
		vfs.WriteFileAtomic(disk, "meta/"+SnapshotName(kraft.Position{}), []byte("damaged"))); err != nil {
		t.Fatal(err)
	}
	if recs, err := open(t, disk, nil).Bootstrap(); recs != nil || err != nil {
		t.Errorf("%v, %v", recs, err)
	}
}

func TestUnknownLevelIsNotStored(t *testing.T) {
	errTooNew := errors.New("too new")
	tooNew := []records.Versioned{{Record: &records.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: 99}}}
	for _, inSnapshot := range []bool{false, true} {
		q := newQuorum(t, 5)
		lead := q.leader()
		id := lead.o.Self.ID%3 + 1
		q.crash(id)
		offset, err := lead.Append(lead.Leader().Epoch, tooNew, true)
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; inSnapshot && i < 2; i++ { // retention drops the log only below a second snapshot
			lead.append(lead.Leader().Epoch, "filler")
			q.run(1200)
			b := lead.batches[len(lead.batches)-1]
			if err := lead.WriteSnapshot(b.Last, b.Epoch, b.TimestampMs, slices.Values(tooNew)); err != nil {
				t.Fatal(err)
			}
			lead.cleanAt = q.clock.Now()
		}
		q.run(1)
		q.start(id)
		follower := q.nodes[id]
		follower.o.CheckLevels = func(levels Levels) error {
			if levels["metadata.version"] == 99 {
				return errTooNew
			}
			return nil
		}
		q.mayStop = true
		q.run(5000)
		files, err := follower.disk.ReadDir("meta/" + PartitionDir)
		if err != nil || !errors.Is(follower.stopped, errTooNew) || follower.store.LogEnd() > offset {
			t.Fatalf("in a snapshot %t: stopped by %v at offset %d of %d; %v", inSnapshot, follower.stopped, follower.store.LogEnd(), offset, err)
		}
		for _, f := range files {
			if strings.Contains(f.Name(), snapshotSuffix) {
				t.Errorf("%s was kept", f.Name())
			}
		}
	}
}

// Without the file, a new cluster would start with other levels than it was formatted with.
func TestDamagedFirstSnapshotOfAnEmptyLog(t *testing.T) {
	disk := newDisk(t)
	n := open(t, disk, nil)
	if err := vfs.WriteFileAtomic(disk, "meta/"+SnapshotName(kraft.Position{}), nil); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(n.o); err == nil || !strings.Contains(err.Error(), "format empty directories again") {
		t.Errorf("got %v", err)
	}
}
