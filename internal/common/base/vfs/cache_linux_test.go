//go:build linux && !portable

package vfs_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"weir/internal/common/base/vfs"
)

func TestStampShowsChangesThroughAnotherHandle(t *testing.T) {
	each(t, func(t *testing.T, fsys vfs.FS, dir string) {
		name := filepath.Join(dir, "a")
		put(t, fsys, name, "one")
		f, err := fsys.Open(name, os.O_RDWR, 0)
		must(t, err)
		defer f.Close()
		before, ok := f.Stamp()
		if again, _ := f.Stamp(); !ok || again != before || before.Size != 3 {
			t.Fatalf("stamps %+v and %+v, known: %t", before, again, ok)
		}
		other, err := fsys.Open(name, os.O_RDWR, 0)
		must(t, err)
		_, err = other.WriteAt([]byte("three"), 0)
		must(t, errors.Join(err, other.Close()))
		if after, ok := f.Stamp(); !ok || after == before {
			t.Errorf("stamp %+v after a write, known: %t", after, ok)
		}
	})
}

// What is cached depends on the machine, but a page beyond the file never is.
func TestCachedNeedsEveryPage(t *testing.T) {
	each(t, func(t *testing.T, fsys vfs.FS, dir string) {
		name := filepath.Join(dir, "a")
		put(t, fsys, name, "one")
		f, err := fsys.Open(name, os.O_RDWR, 0)
		must(t, err)
		defer f.Close()
		if f.Cached(0, 8<<20) || f.Cached(8<<20, 1) {
			t.Error("pages beyond the file are cached")
		}
	})
}
