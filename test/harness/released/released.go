// Package released gives tests the source and the binary of the last release, from the git history. Tests run no older
// release. The variable WEIR_RELEASE_BIN_<commit> can name the binary, which saves building it.
package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// Last is the commit of the last release. The Makefile reads this line, and the test of the deb's upgrade
// (test/root/deploy/testdata) names the commit too.
const Last = "a66a74d0"

// Source returns a directory with the release's files: those below paths, or all.
func Source(t *testing.T, paths ...string) string {
	t.Helper()
	root, err := testnode.Root()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	archive := filepath.Join(dir, "source.tar")
	run(t, append([]string{"git", "-C", root, "archive", "-o", archive, Last}, paths...)...)
	run(t, "tar", "-C", dir, "-xf", archive)
	return dir
}

// Binary returns the path of the release's weir. It builds one unless WEIR_RELEASE_BIN_<commit> names it.
func Binary(t *testing.T) string {
	t.Helper()
	variable := "WEIR_RELEASE_BIN_" + Last
	if path := os.Getenv(variable); path != "" {
		path, err := filepath.Abs(path)
		if err == nil {
			_, err = exec.LookPath(path)
		}
		if err != nil {
			t.Fatalf("%s must name the binary of that commit: %v", variable, err)
		}
		return path
	}
	dir := Source(t)
	run(t, "go", "-C", dir, "build", "-buildvcs=false", "-o", "weir", "./cmd/weir")
	return filepath.Join(dir, "weir")
}

func run(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("cannot build release %s: fetch the full git history (git fetch --unshallow) or set WEIR_RELEASE_BIN_%[1]s to its binary\n"+
			"%s: %v\n%s", Last, strings.Join(args, " "), err, out)
	}
}
