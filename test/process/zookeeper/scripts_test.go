package zookeeper

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// TestZooKeeperScripts follows ZooKeeper's own quick start, with conf/zoo.cfg beside the folder of the scripts.
func TestZooKeeperScripts(t *testing.T) {
	c := newCluster(t, false)
	port := testnode.FreePort(t)
	c.write("conf/zoo.cfg", fmt.Sprintf("tickTime=2000\ndataDir=zk\nclientPort=%d\nclientPortAddress=127.0.0.1\nweir.controller.port=%d\n",
		port, testnode.FreePort(t)))
	fail := func(want string, args ...string) {
		t.Helper()
		if output, code := c.script("zkServer", args...).finish(""); code != 1 || !strings.Contains(output, want) {
			t.Errorf("%v: exit code %d; want 1 and %q in:\n%s", args, code, want, output)
		}
	}
	fail("It is probably not running", "status")
	fail("missing.cfg", "start", "missing.cfg")
	fail("Usage:", "begin")

	t.Cleanup(func() { c.script("zkServer", "stop").finish("") })
	c.script("zkServer", "start").succeed("", "Starting zookeeper ... STARTED")
	fail("already running as process", "start", "conf/zoo.cfg")
	c.script("zkServer", "restart").succeed("", "STOPPED", "STARTED")
	c.script("zkCli", "-server", fmt.Sprintf("127.0.0.1:%d", port), "ls", "/").succeed("", "brokers")
	c.script("zkServer", "--config", "conf", "status").succeed("", "Mode: standalone")

	c.write("conf/other.cfg", "dataDir=other\n")
	c.script("zkServer", "stop", "other.cfg").succeed("", "no zookeeper to stop")
	c.script("zkServer", "stop").succeed("", "Stopping zookeeper ... STOPPED")
	fail("It is probably not running", "status")
}

func TestInstallLeavesARealZooKeepersScripts(t *testing.T) {
	dir := testnode.TempDir(t)
	theirs := filepath.Join(dir, "zkCli.sh")
	if err := os.WriteFile(theirs, []byte("theirs"), 0o600); err != nil {
		t.Fatal(err)
	}
	out := testnode.Weir(t, "", "install-tools", dir)
	if out.Code != 0 || !strings.Contains(out.Stderr, "zkCli.sh is not Weir's") {
		t.Fatalf("exit code %d: %s", out.Code, out.Stderr)
	}
	if text, err := os.ReadFile(theirs); err != nil || string(text) != "theirs" {
		t.Errorf("the script now holds %d bytes, %v", len(text), err)
	}
	if _, err := os.Readlink(filepath.Join(dir, "kafka-topics.sh")); err != nil {
		t.Error(err)
	}
}
