package demo

import (
	"io"
	"net"
	"strings"
	"testing"

	"weir/internal/ops/console/web"
)

func TestControls(t *testing.T) {
	c := &controls{cluster: startIdleNode(t), load: new(load)}
	for i, step := range []struct {
		action web.DemoAction
		fails  bool
		state  string
	}{
		{web.Thaw, true, "running"}, {web.Freeze, false, "frozen"}, {web.Freeze, true, "frozen"}, {web.Thaw, false, "running"},
		{web.Freeze, false, "frozen"}, {web.Restart, false, "running"}, {web.Kill, false, "killed"}, {web.Freeze, true, "killed"},
		{web.Restart, false, "running"}, {"other", true, "running"},
		{web.Heal, true, "running"}, {web.Slow, false, "slow"}, {web.Slow, true, "slow"}, {web.Heal, false, "running"},
		{web.Slow, false, "slow"}, {web.Restart, false, "running"}, {web.Slow, false, "slow"},
		{web.Kill, false, "killed"}, {web.Slow, true, "killed"},
	} {
		before := c.Nodes()[0]
		err := c.Control(1, step.action)
		after := c.Nodes()[0]
		if (err != nil) != step.fails || after.State != step.state || step.action == web.Restart && after.PID == before.PID {
			t.Fatalf("step %d, %s: %+v, then %+v, error %v", i, step.action, before, after, err)
		}
	}
}

func TestConsoleAddress(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c := &controls{cluster: &cluster{nodes: []*node{{id: 1, port: taken.Addr().(*net.TCPAddr).Port}}}}
	for address, want := range map[string]string{taken.Addr().String(): "address already in use", ":0": "only on a loopback address"} {
		if _, err := listenConsole(Options{Console: address, Out: io.Discard}, c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
	s, err := listenConsole(Options{Console: "127.0.0.1:0", Out: io.Discard}, c)
	if err != nil {
		t.Fatal(err)
	}
	if url, err := s.URL(), s.Close(); err != nil || !strings.Contains(url, "?token=") {
		t.Errorf("address %s, error %v", url, err)
	}
}
