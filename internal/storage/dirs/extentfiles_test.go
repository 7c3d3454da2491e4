package dirs

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

func (n *node) startWithCores(cores int) *Set {
	n.t.Helper()
	o := n.options()
	o.Cores = cores
	s, err := Open(o)
	noError(n.t, err)
	noError(n.t, s.Load(n.t.Context()))
	n.set = s
	return s
}

func TestNumberOfExtentFiles(t *testing.T) {
	for _, c := range []struct{ cores, dirs, want int }{{0, 1, 1}, {2, 1, 1}, {8, 1, 2}, {32, 1, 8}, {32, 2, 4}, {32, 24, 1}, {256, 1, 16}} {
		if got := len(newExtents(c.cores, c.dirs)); got != c.want {
			t.Errorf("%+v: %d files", c, got)
		}
	}
}

func TestKilledLargeBrokerIsTrustedOnlyWithAllItsExtentFiles(t *testing.T) {
	const files = 4 // of each directory, with 32 cores
	type change struct {
		after func(n *node, earlier map[string]string) error
		want  int64
	}
	runs := func(cores int, epoch int64) func(*node, map[string]string) error {
		return func(n *node, _ map[string]string) error {
			n.startWithCores(cores).RecordExtents(epoch)
			return n.set.Crash()
		}
	}
	changes := map[string]change{
		"untouched":                 {func(*node, map[string]string) error { return nil }, 7},
		"killed again on two cores": {runs(2, 8), 8},
		"killed again on sixteen":   {runs(16, 8), 8},
	}
	for i := range files {
		path, segment := "/a/"+extentPart{index: i}.name(), fmt.Sprintf("/a/t-%d/00000000000000000000.log", i)
		changes[path+" removed"] = change{func(n *node, _ map[string]string) error { return n.disk.Remove(path) }, -1}
		changes[path+" of the run before"] = change{func(n *node, earlier map[string]string) error {
			return vfs.WriteFileAtomic(n.disk, path, []byte(earlier[path]))
		}, -1}
		changes[path+" is another's copy"] = change{func(n *node, _ map[string]string) error {
			return vfs.WriteFileAtomic(n.disk, path, []byte(n.read("/a/"+extentPart{index: (i + 1) % files}.name())))
		}, -1}
		changes[segment+" cut"] = change{func(n *node, _ map[string]string) error {
			return vfs.WriteFileAtomic(n.disk, segment, []byte(n.read(segment)[:10]))
		}, -1}
	}
	for name, c := range changes {
		t.Run(name, func(t *testing.T) {
			n, earlier := newNode(t), map[string]string{}
			noError(t, runs(32, 6)(n, nil))
			for i := range files {
				path := "/a/" + extentPart{index: i}.name()
				earlier[path] = n.read(path)
			}
			n.startWithCores(32).RecordExtents(7)
			for p := range int32(files) {
				l, _ := n.create(tp("t", p), uuid.UUID{0: 1, 15: 9})
				n.append(l, "one")
			}
			for path := range earlier {
				if size := len(n.read(path)); size != 2*rowBytes {
					t.Fatalf("%s has %d bytes, want a header and one log", path, size)
				}
			}
			noError(t, errors.Join(n.set.Crash(), c.after(n, earlier)))
			if got := n.start().Verdict().PreviousEpoch; got != c.want {
				t.Errorf("epoch %d, want %d\n%s", got, c.want, &n.log)
			}
		})
	}
}

// Earlier builds read only the first file, and must not trust a directory by a part of its logs.
func TestFirstOfSeveralExtentFilesHasAnotherIdentity(t *testing.T) {
	n := newNode(t)
	n.startWithCores(32).RecordExtents(7)
	identity, err := extentsIdentity(n.disk, "/a", extentsFile)
	noError(t, err)
	if decodeRows([]byte(n.read("/a/" + extentsFile)))[0].key == keyOf(identity[0]) {
		t.Error("it has the identity of an only file")
	}
}

// BenchmarkSharedExtents lets all cores record appends in one file. Run it with -cpu 1,2: they wait for each other in the kernel.
func BenchmarkSharedExtents(b *testing.B) {
	file, err := vfs.OS().Open(filepath.Join(b.TempDir(), extentsFile), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	x := &extents{file: file, fs: vfs.OS(), log: slog.Default()}
	var logs atomic.Int32
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		r := x.recorder(checkpoint.TopicPartition{Topic: "t", Partition: logs.Add(1)})
		for pb.Next() {
			r.Record(uuid.Zero, storage.Extent{End: 1, Segments: 1})
			r.Write()
		}
	})
}
