package guest

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

//go:embed disk.sh
var diskScript string

// Disk returns the folder that disk.sh has filled. It is built again when that script changes.
func Disk(t *testing.T) string {
	t.Helper()
	return Cached(t, fmt.Sprintf("disk-%.6x", sha256.Sum256([]byte(diskScript))), func(dir string) {
		RunOnHost(t, dir, diskScript)
	})
}

// Cached returns a folder below weir-guest in the user's cache. If it is missing, fill is called with an empty one.
func Cached(t *testing.T, name string, fill func(dir string)) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	check(t, err)
	dir := filepath.Join(cache, "weir-guest", name)
	check(t, os.MkdirAll(filepath.Dir(dir), 0o755))

	// Parallel tests need the same folders.
	lock, err := os.Create(dir + ".lock")
	check(t, err)
	defer func() { check(t, lock.Close()) }()
	check(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))

	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	unfinished, err := os.MkdirTemp(filepath.Dir(dir), "unfinished-")
	check(t, err)
	defer func() { check(t, os.RemoveAll(unfinished)) }()
	t.Logf("building %s", dir)
	fill(unfinished)
	check(t, os.Rename(unfinished, dir))
	return dir
}

// RunOnHost runs a Bash script in dir, on this machine. The test ends if a command fails.
func RunOnHost(t *testing.T, dir, script string, args ...string) {
	t.Helper()
	cmd := exec.Command("bash", append([]string{"-euo", "pipefail", "-c", script, "bash"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, out)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
