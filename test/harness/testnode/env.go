package testnode

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// Full tells whether the long runs were asked for.
func Full() bool { return os.Getenv("WEIR_FULL") != "" }

// Rounds is short in the default run and full under WEIR_FULL=1.
func Rounds(short, full int) int {
	if Full() {
		return full
	}
	return short
}

// SkipIfShort marks a slow test that needs only Go. A quicker test of its kind must stay in the runs with -short.
func SkipIfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: make test-process runs it")
	}
}

// Root is the folder of go.mod.
func Root() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for d := dir; ; d = filepath.Dir(d) {
		if _, err := os.Stat(filepath.Join(d, "go.mod")); err == nil {
			return d, nil
		}
		if d == filepath.Dir(d) {
			return "", fmt.Errorf("no go.mod above %s", dir)
		}
	}
}

// Interop reports whether the tests that need outside programs or much time were asked for: by WEIR_INTEROP, which make
// sets, by WEIR_FULL, or by name. -short always leaves them out. What is installed makes no difference.
func Interop() bool {
	isNamed := flag.Lookup("test.run").Value.String() != ""
	return !testing.Short() && (os.Getenv("WEIR_INTEROP") != "" || Full() || isNamed)
}

// NeedsInterop marks a test that needs more than Go, and skips it unless Interop is true.
func NeedsInterop(t testing.TB) {
	t.Helper()
	if !Interop() {
		t.Skip("needs Apache Kafka or other programs: make test-long, or WEIR_INTEROP=1 without -short")
	}
}

// Oracle returns the script that runs the real Apache Kafka, and fails the test if it does not work.
func Oracle(t testing.TB) string {
	t.Helper()
	NeedsInterop(t)
	path, err := oracle()
	if err != nil {
		t.Fatalf("cannot run Apache Kafka (make interop-deps installs it; -short leaves these tests out): %v", err)
	}
	return path
}

// oracle looks for the script once and has it make its class data archives, which let nodes and tools start twice as fast.
var oracle = sync.OnceValues(func() (string, error) {
	path := os.Getenv("WEIR_ORACLE")
	if path == "" {
		root, err := Root()
		if err != nil {
			return "", err
		}
		path = filepath.Join(root, "test", "kafka", "run")
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if out, err := exec.Command(path, "fast").CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s fast: %w\n%s", path, err, out)
	}
	return path, nil
})

// oracleEnv is the environment of a process of the oracle: as fast as it goes, with a small heap.
func oracleEnv(heap string) []string {
	return append(os.Environ(), "KAFKA_FAST=1", "KAFKA_HEAP="+heap)
}

// Output is what a tool left behind.
type Output struct {
	Stdout, Stderr string
	Code           int
}

// ToolLimit is how long a tool may take; one that waits for ever is killed.
const ToolLimit = 60 * time.Second

// Tool runs one of Apache Kafka's tools to its end, with stdin as its input. A tool that does not end within a minute is
// killed, which its exit code -1 tells.
func Tool(t testing.TB, stdin string, tool string, args ...string) Output {
	t.Helper()
	return ToolFor(t, ToolLimit, stdin, tool, args...)
}

// ToolFor is Tool with a limit of its own, for tools that never end by themselves.
func ToolFor(t testing.TB, limit time.Duration, stdin string, tool string, args ...string) Output {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, Oracle(t), append([]string{tool}, args...)...)
	cmd.Env = oracleEnv("-Xmx160m -Xms64m")
	return run(t, cmd, stdin)
}

// OwnToolFor is ToolFor with the tools of the binary under test, called by the same names.
func OwnToolFor(t testing.TB, limit time.Duration, stdin string, tool string, args ...string) Output {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, Binary(t), args...)
	cmd.Args[0] = tool
	return run(t, cmd, stdin)
}

// Weir runs a command of the binary under test to its end.
func Weir(t testing.TB, stdin string, args ...string) Output {
	t.Helper()
	return run(t, exec.CommandContext(t.Context(), Binary(t), args...), stdin)
}

func run(t testing.TB, cmd *exec.Cmd, stdin string) Output {
	t.Helper()
	// A garbage collection during its start would be a third of a command's work. Benchmarks measure the default.
	if cmd.Env == nil && testing.Short() {
		cmd.Env = append([]string{"GOGC=400"}, os.Environ()...)
	}
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewBufferString(stdin), &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("%v: %v", cmd.Args, err)
	}
	return Output{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
}

// TempDir is a new directory that goes at the end of the test, or stays with WEIR_KEEP=1. Unlike that of t.TempDir its
// name has no part of the test's name: log.dirs could not hold a comma.
func TempDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp(os.Getenv("WEIR_NODE_DIR"), "weir-node-")
	if err != nil {
		t.Fatal(err)
	}
	if os.Getenv("WEIR_KEEP") != "" {
		t.Logf("kept: %s", dir)
		return dir
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
