package testnode

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
)

// Binary is the path of the weir that is under test.
func Binary(t testing.TB) string {
	t.Helper()
	path, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// binary builds once per test process.
var binary = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("WEIR_BIN"); path != "" {
		return filepath.Abs(path)
	}
	return faultyBinary()
})

// FaultyBinary is a weir whose disk can be made to fail (-tags faults).
func FaultyBinary(t testing.TB) string {
	t.Helper()
	path, err := faultyBinary()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var faultyBinary = sync.OnceValues(buildWeir)

// buildWeir brings bin/weir-under-test up to date. The path is the same for every test process, so Go links it only once.
// The Makefile's target test-server has the same command.
func buildWeir() (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	if err := trackSources(root); err != nil {
		return "", err
	}
	lock, err := os.Open(filepath.Join(root, "cmd", "weir"))
	if err != nil {
		return "", err
	}
	defer lock.Close() //nolint:errcheck // nothing was written
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("wait for other builds of the server: %w", err)
	}
	path := filepath.Join(root, "bin", "weir-under-test")
	build := exec.Command("go", "build", "-buildvcs=false", "-tags", "faults", "-ldflags=-w", "-o", path, "./cmd/weir")
	// The race detector's settings would make this a second build, from the standard library on.
	build.Dir, build.Env = root, append(os.Environ(), "CGO_ENABLED=0", "GOEXPERIMENT=")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build ./cmd/weir: %w\n%s", err, out)
	}
	return path, nil
}

// trackSources makes Go's test cache drop this test's result when the server's sources change. The cache sees the files and
// folders that the test process reads, but not those that its child processes read.
func trackSources(root string) error {
	_, err := os.Stat(filepath.Join(root, "go.mod"))
	for _, dir := range []string{"cmd", "internal"} {
		err = errors.Join(err, filepath.WalkDir(filepath.Join(root, dir), func(_ string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Name() == "testdata" {
				return fs.SkipDir
			}
			return err
		}))
	}
	return err
}
