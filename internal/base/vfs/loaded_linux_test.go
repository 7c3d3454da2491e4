//go:build linux && !portable

package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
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
	if !f.Cached(0, written) {
		t.Skip("the kernel or the file system does not show its cache")
	}
	if !isLoaded(f, 0, written) {
		t.Error("the written bytes are not loaded")
	}
	if isLoaded(f, 0, size) || isLoaded(f, size-1, 1) {
		t.Error("bytes that were neither read nor written are loaded")
	}
}
