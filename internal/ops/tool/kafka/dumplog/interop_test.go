//go:build interop

package dumplog

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// How Java tells an error, and where in its source it came from.
var (
	trace   = regexp.MustCompile(`(?m)^(\tat|\t\.\.\.) .*\n`)
	dressed = regexp.MustCompile(`(?m)^(Exception in thread "main" |Caused by: )*[a-z]+\.[\w.$]*(Exception|Error)(: |\n)`)
)

// TestInteropDumps asks Apache Kafka's tool, from its jars in ORACLE_HOME or the default place.
func TestInteropDumps(t *testing.T) {
	home := os.Getenv("ORACLE_HOME")
	if home == "" {
		user, err := os.UserHomeDir()
		if err != nil {
			t.Fatal(err)
		}
		home = filepath.Join(user, ".cache/kafka-oracle/4.4.0")
	}
	dir := t.TempDir() // this tool cuts indexes and makes missing ones
	if err := os.CopyFS(filepath.Join(dir, "testdata"), os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	datadriven.RunTest(t, "testdata/dumps", func(t *testing.T, d *datadriven.TestData) string {
		cmd := exec.CommandContext(t.Context(), "java", append([]string{"-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
			"-cp", home + "/libs/*", "org.apache.kafka.tools.DumpLogSegments"}, strings.Fields(d.Input)...)...)
		cmd.Dir = dir
		var out, errs bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &errs
		var exit *exec.ExitError
		if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
		said := dressed.ReplaceAllString(trace.ReplaceAllString(errs.String(), ""), "")
		return printed(t, dir, out.String(), said, cmd.ProcessState.ExitCode())
	})
}
