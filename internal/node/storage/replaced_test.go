package storage

import (
	"errors"
	"path/filepath"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/node/storage/segment"
)

func openWithRecord(t *testing.T, fsys vfs.FS, dir string) *env {
	t.Helper()
	e := newEnv(t, nil)
	e.log.Abandon()
	o := e.options()
	o.FS, o.Dir = fsys, filepath.Join(dir, "t-0")
	l, err := openLocal(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Abandon)
	e.log = l
	e.append(spec{})
	return e
}

func scanFirstSegment(e *env) error {
	_, _, err := e.log.NewScan(0).Step(1 << 20)
	return err
}

// Appends to an unlinked file succeed, so only a comparison with the file's name shows that they are lost.
func TestOpenSegmentRemovedOrReplaced(t *testing.T) {
	changes := map[string]func(fsys vfs.FS, path string) error{
		"removed": vfs.FS.Remove,
		"moved":   func(fsys vfs.FS, path string) error { return fsys.Rename(path, path+".bak") },
		"replaced": func(fsys vfs.FS, path string) error {
			data, err := vfs.ReadFile(fsys, path)
			return errors.Join(err, vfs.WriteFileAtomic(fsys, path, data))
		},
	}
	checks := map[string]func(*env) error{
		"scan":  scanFirstSegment,
		"flush": func(e *env) error { return e.log.Flush(-1) },
		"roll":  func(e *env) error { return errors.Join(e.log.Roll(), e.log.Tick(e.clock.Now())) },
		"close": func(e *env) error { return e.log.Close() },
	}
	for changeName, change := range changes {
		for checkName, check := range checks {
			for fsName, fsys := range map[string]vfs.FS{"memory": memfs.New(), "disk": vfs.OS()} {
				t.Run(changeName+"/"+checkName+"/"+fsName, func(t *testing.T) {
					e := openWithRecord(t, fsys, t.TempDir())
					if err := change(fsys, e.log.Local().Segments()[0].LogPath()); err != nil {
						t.Fatal(err)
					}
					e.append(spec{})
					if err := check(e); !errors.Is(err, segment.ErrMissing) || DiskFailed(err) || Transient(err) {
						t.Errorf("got %v, want ErrMissing for this log alone", err)
					}
					if point := e.log.RecoveryPoint(); point != 0 {
						t.Errorf("the recovery point is %d", point)
					}
				})
			}
		}
	}
}

func TestOwnRenamesAreNotMissingSegments(t *testing.T) {
	e := openWithRecord(t, vfs.OS(), t.TempDir())
	for _, kind := range []Kind{Future, Current, Deleted} {
		e.append(spec{})
		if err := errors.Join(e.log.Rename(kind, rng.New(1)), scanFirstSegment(e), e.log.Flush(-1)); err != nil {
			t.Fatalf("as %s: %v", e.log.Dir(), err)
		}
	}
}

// Retention does not wait for a flush. The name that it gives a segment can be reused, and removed, for an earlier one.
func TestSegmentDeletedDuringFlushIsNotMissing(t *testing.T) {
	mem := memfs.New()
	disk := errfs.Wrap(mem)
	e := openWithRecord(t, disk, "/data")
	s, deleted := e.log.Local().Segments()[0], false
	disk.Set(errfs.Rule{Op: errfs.Sync, Count: 1, Before: func() {
		deleted = errors.Join(s.Rename(segment.SuffixDeleted), mem.Remove(s.LogPath())) == nil
	}})
	if err := s.Flush(); err != nil || !deleted {
		t.Fatalf("deleted %t: %v", deleted, err)
	}
}
