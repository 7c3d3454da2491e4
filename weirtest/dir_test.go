package weirtest_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/weirtest"
)

func TestCommaInATestsNameIsHarmless(t *testing.T) {
	current := t.TempDir()
	t.Chdir(current)
	var dir string
	t.Run("one,two", func(t *testing.T) {
		dir = weirtest.Start(t).Dir()
		_, err := os.Stat(filepath.Join(dir, "node-1", "meta.properties"))
		must(t, err)
	})
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the data outlives the test: %v", err)
	}
	if strays, err := os.ReadDir(current); err != nil || len(strays) > 0 {
		t.Errorf("the current directory has %v: %v", strays, err)
	}
}

func TestCommaInTheTemporaryDirectoryIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	dir := filepath.Join(t.TempDir(), "one,two")
	must(t, os.Mkdir(dir, 0o700))
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir) // for Windows
	f := runFake(t, func(f testing.TB) { weirtest.Start(f) })
	if output := f.output.String(); !f.failed || !strings.Contains(output, "has a comma") {
		t.Errorf("got %q", output)
	}
}
