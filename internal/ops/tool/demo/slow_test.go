package demo

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// startIdleNode returns a cluster whose only node is a process that does nothing.
func startIdleNode(t *testing.T) *cluster {
	t.Helper()
	dir := t.TempDir()
	exe := filepath.Join(dir, "node")
	if err := os.WriteFile(exe, []byte("#!/bin/sh\nexec sleep 600\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	c := &cluster{exe: exe, nodes: []*node{{id: 1, dir: dir}}}
	if err := c.start(1); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.close(true) })
	return c
}

func isPaused(t *testing.T, c *cluster) bool {
	t.Helper()
	state, err := exec.Command("ps", "-o", "state=", "-p", strconv.Itoa(c.look()[0].pid)).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.HasPrefix(strings.TrimSpace(string(state)), "T")
}

func awaitPaused(t *testing.T, c *cluster, want bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); isPaused(t, c) != want; <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the process never has paused=%v", want)
		}
	}
}

// startSlowNode returns while the node is paused.
func startSlowNode(t *testing.T) *cluster {
	t.Helper()
	c := startIdleNode(t)
	if said, _ := obey(c, new(load), "w 1"); !strings.HasPrefix(said, "node 1 was slowed down") {
		t.Fatal(said)
	}
	awaitPaused(t, c, true)
	return c
}

// checkStays watches for longer than a slowdown takes to send both of its signals.
func checkStays(t *testing.T, c *cluster, paused bool) {
	t.Helper()
	awaitPaused(t, c, paused)
	for end := time.Now().Add(2 * (slowPause + slowRun)); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
		if isPaused(t, c) != paused {
			t.Fatalf("the process does not keep paused=%v", paused)
		}
	}
}

func TestSlowNodeAlternatesUntilItRecovers(t *testing.T) {
	c := startSlowNode(t)
	awaitPaused(t, c, false)
	awaitPaused(t, c, true)
	if said, _ := obey(c, new(load), "w1"); said != "node 1 was returned to full speed" {
		t.Fatal(said)
	}
	checkStays(t, c, false)
}

func TestSlowNodeStaysFrozen(t *testing.T) {
	c := startSlowNode(t)
	if err := c.signal(1, syscall.SIGSTOP, "frozen"); err != nil {
		t.Fatal(err)
	}
	checkStays(t, c, true)
}

func TestSlowdownEndsWithItsProcess(t *testing.T) {
	c := startSlowNode(t)
	if err := syscall.Kill(c.look()[0].pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-c.nodes[0].gone
	if state := c.look()[0].state; !strings.HasPrefix(state, "failed") {
		t.Errorf("the node is %s", state)
	}
	if err := c.start(1); err != nil {
		t.Fatal(err)
	}
	checkStays(t, c, false)
}

func TestSlowNodeStopsGracefullyAtTheEnd(t *testing.T) {
	c := startSlowNode(t)
	c.close(false)
	if n := c.look()[0]; n.pid != 0 || n.state != "stopping" { // "killed" if it had not acted on SIGTERM
		t.Errorf("the node is %+v", n)
	}
}

func TestSlowNodeCountsForTheMajority(t *testing.T) {
	v := view{nodes: []nodeView{{state: "running"}, {state: "slow"}, {state: "killed"}}}
	if warning := v.majorityWarning(); warning != "" {
		t.Error(warning)
	}
}

func TestLatencyCoversOneInterval(t *testing.T) {
	l := &load{lastAck: map[int32]time.Time{}}
	for _, age := range []time.Duration{time.Hour, time.Minute} {
		l.answered(&kgo.Record{Timestamp: time.Now().Add(-age)}, nil)
		if got := l.takeCounts().latency; got < age || got > 2*age {
			t.Errorf("the latency is %v, want %v", got, age)
		}
	}
	if got := l.takeCounts().latency; got != 0 {
		t.Errorf("the latency is %v without writes", got)
	}
}
