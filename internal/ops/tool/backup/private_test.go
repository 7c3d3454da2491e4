package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/vfs"
)

// createObject returns the status of a new object and of its two folders.
func createObject(t *testing.T, dir string, mode fs.FileMode) (stats [3]syscall.Stat_t) {
	objects := store.NewDirectory(&privateFS{FS: vfs.OS(), mode: mode}, dir)
	lock, err := objects.Lock(t.Context(), "lock")
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(objects.Create(t.Context(), "a/b/c", nil), lock.Close())
	for i, name := range []string{"a/b/c", "a/b", "a"} {
		err = errors.Join(err, syscall.Stat(filepath.Join(dir, name), &stats[i]))
	}
	if err != nil {
		t.Fatal(err)
	}
	return stats
}

func TestModes(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	for _, want := range [][3]fs.FileMode{{0o600, 0o700, 0o700}, {0o640, 0o750, 0o750}} {
		for i, stat := range createObject(t, t.TempDir(), want[0]) {
			if got := fs.FileMode(stat.Mode).Perm(); got != want[i] {
				t.Errorf("got %v, want %v", got, want[i])
			}
		}
	}
}

func TestRootWritesForTheUserWhoBeganTheBackup(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	const user = 4711
	for _, first := range []int{0, user} {
		dir := t.TempDir()
		lock := filepath.Join(dir, "lock")
		err := errors.Join(os.Chown(dir, user, user), os.WriteFile(lock, nil, 0o600), os.Chown(lock, first, first))
		if err != nil {
			t.Fatal(err)
		}
		for _, stat := range createObject(t, dir, 0o600) {
			if int(stat.Uid) != first {
				t.Errorf("the owner is %d, want %d", stat.Uid, first)
			}
		}
	}
}
