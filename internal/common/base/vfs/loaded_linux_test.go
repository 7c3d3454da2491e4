//go:build linux && !portable

package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestWrittenBytesAreLoadedAndHolesAreNot(t *testing.T) {
	const written, size = 1 << 20, 256 << 20
	f, err := OS().Open(filepath.Join(t.TempDir(), "log"), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	_, err = f.WriteAt(make([]byte, written), 0)
	if err := errors.Join(err, f.Truncate(size)); err != nil {
		t.Fatal(err)
	}
	// The kernel is asked directly, so that a broken Cached cannot skip the test.
	var pages unix.Cachestat_t
	err = unix.Cachestat(uint(f.(OSFile).Fd()), &unix.CachestatRange{Len: written}, &pages, 0)
	if err != nil || int(pages.Cache)*os.Getpagesize() != written {
		t.Skip("the kernel or the file system does not show its cache")
	}
	if !f.Cached(0, written) || !f.Cached(written/2-1, 2) {
		t.Error("the written bytes are not cached")
	}
	if f.Cached(0, size) || f.Cached(size-1, 1) {
		t.Error("bytes that were neither read nor written are cached")
	}
	if !isLoaded(f, 0, written) {
		t.Error("the written bytes are not loaded")
	}
	if isLoaded(f, 0, size) || isLoaded(f, size-1, 1) {
		t.Error("bytes that were neither read nor written are loaded")
	}
}
