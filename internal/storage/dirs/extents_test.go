package dirs

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// BenchmarkRecordExtent is what each append to a replicated partition pays.
func BenchmarkRecordExtent(b *testing.B) {
	file, err := vfs.OS().Open(filepath.Join(b.TempDir(), extentsFile), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	r := (&extents{file: file, fs: vfs.OS(), log: slog.Default()}).recorder(tp("t", 0))
	b.ReportAllocs()
	for b.Loop() {
		r.Record(uuid.Zero, storage.Extent{End: 1, Segments: 1})
		r.Write()
	}
}

func TestKilledBrokerIsTrustedOnlyWithAllItsRecords(t *testing.T) {
	const segment, hint = "/a/t-0/00000000000000000000.log", "/a/" + extentsFile
	halve := func(path string) func(*node) error {
		return func(n *node) error {
			raw := n.read(path)
			return vfs.WriteFileAtomic(n.disk, path, []byte(raw[:len(raw)/2]))
		}
	}
	remove := func(path string) func(*node) error {
		return func(n *node) error { return n.disk.RemoveAll(path) }
	}
	for name, c := range map[string]struct {
		after func(*node) error
		want  int64
	}{
		"untouched":                 {func(*node) error { return nil }, 7},
		"killed again unregistered": {func(n *node) error { return n.start().Crash() }, 7},
		"last batch cut":            {halve(segment), -1},
		"cut and killed again":      {func(n *node) error { return errors.Join(halve(segment)(n), n.start().Crash()) }, -1},
		"folder removed":            {remove("/a/t-0"), -1},
		"topic id changed": {func(n *node) error {
			id := checkpoint.PartitionMetadata{TopicID: uuid.UUID{3: 77}}
			return checkpoint.WritePartitionMetadata(n.disk, "/a/t-0/"+checkpoint.PartitionFile, id)
		}, -1},
		"session unknown":        {remove("/a/" + hintFile), -1},
		"other directory's hint": {remove("/b/" + extentsFile), -1},
		"hint cut between rows":  {halve(hint), -1},
	} {
		t.Run(name, func(t *testing.T) {
			n, dir := newNode(t), uuid.UUID{0: 1, 15: 9}
			n.start()
			stray, _ := n.create(tp("stray", 0), dir)
			n.append(stray, "set aside on purpose")
			n.set.RecordExtents(7)
			if err := n.set.MarkStray(tp("stray", 0), false); err != nil {
				t.Fatal(err)
			}
			l, _ := n.create(tp("t", 0), dir)
			n.append(l, "one")
			n.append(l, "two")
			if err := errors.Join(n.set.Crash(), c.after(n)); err != nil {
				t.Fatal(err)
			}
			if got := n.start().Verdict().PreviousEpoch; got != c.want {
				t.Errorf("epoch %d, want %d\n%s", got, c.want, &n.log)
			}
		})
	}
}

type countedWrites struct {
	vfs.File
	calls int
}

func (f *countedWrites) WriteAt(b []byte, at int64) (int, error) {
	f.calls++
	return f.File.WriteAt(b, at)
}

func TestNeighbouringExtentsShareOneWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), extentsFile)
	opened, err := vfs.OS().Open(path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	file := &countedWrites{File: opened}
	x := &extents{file: file}
	var logs []storage.ExtentRecorder
	for i := range int32(300) {
		logs = append(logs, x.recorder(tp("t", i)))
		logs[i].Record(uuid.Zero, storage.Extent{})
	}
	logs[0].Write()
	for i, changed := range [][]int{{205, 201, 203}, {299, 0, 1}, {0, 150, 299}} {
		file.calls = 0
		for _, n := range changed {
			logs[n].Record(uuid.Zero, storage.Extent{End: int64(i + 1)})
		}
		for _, n := range changed {
			logs[n].Write()
			raw, err := os.ReadFile(path)
			if rows := decodeRows(raw); err != nil || len(rows) != 301 || rows[1+n].offset != int64(i+1) {
				t.Fatalf("the file lacks the change of log %d among %v: %v", n, changed, err)
			}
		}
		if file.calls != i+1 {
			t.Errorf("logs %v took %d writes, want %d", changed, file.calls, i+1)
		}
	}
	if err := x.close(); err != nil {
		t.Fatal(err)
	}
}
