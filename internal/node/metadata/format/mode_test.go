//go:build unix

package format

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs"
)

func TestOnlyNewDataDirectoriesAreClosedToOthers(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	root := t.TempDir()
	at := func(name string) string { return filepath.Join(root, name) }
	if err := os.Mkdir(at("existing"), 0o755); err != nil {
		t.Fatal(err)
	}
	_, err := run(t, vfs.OS(), func(o *Options) {
		o.MetadataDir, o.LogDirs = at("metadata"), []string{at("parent/logs"), at("existing")}
	})
	if err != nil {
		t.Fatal(err)
	}
	modes := map[string]os.FileMode{"metadata": 0o750, "parent/logs": 0o750, "parent": 0o755, "existing": 0o755}
	for name, want := range modes {
		info, err := os.Stat(at(name))
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has mode %o, want %o", name, got, want)
		}
	}
}
