package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

func TestFailedDaemonIsReported(t *testing.T) {
	cmd := exec.Command("sh", "-c", "exit 1")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if watchDaemon(cmd, func() bool { return false }, time.Minute) != daemonExited {
		t.Error("the failure was not seen")
	}
	const earlier = "an earlier error\n"
	log := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(log, []byte(earlier+"time=now level=INFO\nthe cause\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := linesAfter(log, int64(len(earlier))); len(got) != 2 || got[1] != "the cause" {
		t.Errorf("got %q", got)
	}
}
