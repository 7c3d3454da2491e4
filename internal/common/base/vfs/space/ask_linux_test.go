//go:build linux && !portable

package space

import (
	"path/filepath"
	"testing"

	"weir/internal/common/base/vfs"
)

// understated is a real file system whose statfs shows next to no free space.
type understated struct{ vfs.FS }

func (understated) Free(string) (free, total uint64, err error) { return 1, 1 << 20, nil }

func TestGateAsksTheFileSystemBeforeItRefuses(t *testing.T) {
	disk, file := understated{vfs.OS()}, filepath.Join(t.TempDir(), "reserve")
	g := &Gate{FS: disk, Reserve: NewReserve(disk, file)}
	if err := g.TakeSpace(1000); err != nil {
		t.Fatal(err)
	}
	if left, err := vfs.ReadFile(disk, file); err != nil || len(left) > 0 {
		t.Errorf("the question left %d bytes: %v", len(left), err)
	}
}
