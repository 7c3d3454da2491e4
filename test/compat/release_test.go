package compat

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const release = "0b27501"

var generate = flag.Bool("generate", false, "rewrite testdata with the released binary")

// releaseBinary returns the path of the released weir.
func releaseBinary(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("WEIR_RELEASE_BIN"); path != "" {
		path, err := filepath.Abs(path)
		check(t, err)
		if _, err := exec.LookPath(path); err != nil {
			t.Fatalf("WEIR_RELEASE_BIN must name the binary of commit %s: %v", release, err)
		}
		return path
	}
	dir := t.TempDir()
	archive := filepath.Join(dir, "source.tar")
	for _, args := range [][]string{
		{"git", "-C", "../..", "archive", "-o", archive, release},
		{"tar", "-C", dir, "-xf", archive},
		{"go", "-C", dir, "build", "-buildvcs=false", "-o", "weir", "./cmd/weir"},
	} {
		if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("cannot build release %s: fetch the full git history (git fetch --unshallow) or set WEIR_RELEASE_BIN to its binary\n"+
				"%s: %v\n%s", release, strings.Join(args, " "), err, out)
		}
	}
	return filepath.Join(dir, "weir")
}

func testdata(name string) string { return filepath.Join("testdata", release, name) }

func readLines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(testdata(name))
	check(t, err)
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
}

func writeLines(t *testing.T, name string, lines []string) {
	t.Helper()
	check(t, os.MkdirAll(testdata(""), 0o755))
	check(t, os.WriteFile(testdata(name), []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}
