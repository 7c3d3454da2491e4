package dirs

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

func TestCleanerCheckpoint(t *testing.T) {
	n := newNode(t)
	s := n.start()
	p := tp("t", 0)
	log, d := n.create(p, uuid.Zero)
	file := filepath.Join(d.Path, checkpoint.CleanerOffsetFile)
	if _, known := s.Cleaned(p); known {
		t.Error("a new log has a checkpoint")
	}
	n.append(log, "a", "b")
	n.append(log, "c", "d")
	log.SetHighWatermark(4)
	if err := log.Flush(-1); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.SetCleaned(p, log, 3), s.WriteLogStarts()); err != nil {
		t.Fatal(err)
	}
	if text := n.read(file); text != "0\n1\nt 0 3\n" {
		t.Errorf("the file says %q", text)
	}
	if err := s.SaveRecoveryPoint(p, 3); err != nil {
		t.Fatal(err)
	}
	if text := n.read(filepath.Join(d.Path, checkpoint.RecoveryPointFile)); !strings.Contains(text, "t 0 4\n") {
		t.Errorf("recovery points: %q", text)
	}
	// A truncation lowers it on disk before anything is appended.
	if _, err := log.Truncate(2); err != nil {
		t.Fatal(err)
	}
	if text := n.read(file); text != "0\n1\nt 0 2\n" {
		t.Errorf("after a truncation to 2 the file says %q", text)
	}
	if err := s.Crash(); err != nil {
		t.Fatal(err)
	}
	s = n.start()
	if at, known := s.Cleaned(p); !known || at != 2 {
		t.Errorf("after a restart: %d, %v", at, known)
	}
	// Another log of the same name starts anew, also after a crash.
	old, _ := s.Log(p)
	if err := s.Delete(p, false); err != nil {
		t.Fatal(err)
	}
	n.create(p, uuid.Zero)
	if err := s.SetCleaned(p, old, 9); err != nil { // a run over the deleted log ends
		t.Fatal(err)
	}
	if err := s.Crash(); err != nil {
		t.Fatal(err)
	}
	s = n.start()
	if at, known := s.Cleaned(p); known {
		t.Errorf("the new log was given the checkpoint %d", at)
	}
	if text := n.read(file); text != "0\n0\n" {
		t.Errorf("the file says %q", text)
	}
}

// No directory keeps the checkpoint of a log that is deleted or was never there.
func TestCleanerCheckpointGoesWithTheLog(t *testing.T) {
	n := newNode(t)
	s := n.start()
	p := tp("t", 0)
	log, d := n.create(p, uuid.Zero)
	file := filepath.Join(d.Path, checkpoint.CleanerOffsetFile)
	n.append(log, "a", "b")
	if err := s.SetCleaned(p, log, 1); err != nil {
		t.Fatal(err)
	}
	if err := s.Delete(p, false); err != nil {
		t.Fatal(err)
	}
	if text := n.read(file); text != "0\n0\n" {
		t.Errorf("after the deletion: %q", text)
	}
	log, d = n.create(p, uuid.Zero)
	n.append(log, "a", "b")
	file = filepath.Join(d.Path, checkpoint.CleanerOffsetFile)
	if err := s.SetCleaned(p, log, 1); err != nil {
		t.Fatal(err)
	}
	if err := s.Crash(); err != nil {
		t.Fatal(err)
	}
	if err := vfs.WriteFileAtomic(n.fs, file, []byte("0\n2\nelsewhere 0 7\nt 0 1\n")); err != nil {
		t.Fatal(err)
	}
	n.start()
	if text := n.read(file); text != "0\n1\nt 0 1\n" {
		t.Errorf("after a start: %q", text)
	}
}

func TestCleanerCheckpointCountsAsFarAsTheInventoryConfirmsIt(t *testing.T) {
	for _, x := range []struct {
		name, entry string
		noInventory bool
		want        int64 // 0: compaction begins at the log start
	}{
		{name: "intact", entry: "t 0 2", want: 2},
		{name: "raised", entry: "t 0 3", want: 2},
		{name: "beyond the end", entry: "t 0 6"},
		{name: "lowered", entry: "t 0 1", want: 1},
		{name: "of another partition", entry: "t 1 2"},
		{name: "of another program", entry: "t 0 3", noInventory: true},
	} {
		for how, stop := range map[string]func(*Set) error{"killed": (*Set).Crash, "stopped": func(s *Set) error { return s.Close(1) }} {
			t.Run(x.name+", "+how, func(t *testing.T) {
				n := newNode(t)
				s := n.start()
				log, d := n.create(tp("t", 0), uuid.Zero)
				n.create(tp("t", 1), d.ID)
				n.create(tp("other", 0), d.ID)
				n.append(log, "a", "b", "c", "d")
				err := errors.Join(log.Flush(-1), s.SetCleaned(tp("t", 0), log, 2), s.WriteLogStarts(), stop(s))
				if x.noInventory {
					err = errors.Join(err, n.disk.Remove(filepath.Join(d.Path, storage.InventoryFile)))
				}
				if err != nil {
					t.Fatal(err)
				}
				n.write(filepath.Join(d.Path, checkpoint.CleanerOffsetFile), "0\n1\n"+x.entry+"\n")
				for range 2 { // writing the files for another log must not confirm the entry
					s = n.start()
					if at, known := s.Cleaned(tp("t", 0)); at != x.want || known != (x.want > 0) {
						t.Errorf("checkpoint %d, %t; want %d", at, known, x.want)
					}
					if at, known := s.Cleaned(tp("t", 1)); known {
						t.Errorf("a log that was never compacted has the checkpoint %d", at)
					}
					other, _ := s.Log(tp("other", 0))
					if err := errors.Join(s.SetCleaned(tp("other", 0), other, 0), s.WriteLogStarts(), stop(s)); err != nil {
						t.Fatal(err)
					}
				}
			})
		}
	}
}
