package zookeeper

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

func (p *process) fail(want string) {
	p.t.Helper()
	if output, code := p.finish(""); code == 0 || !strings.Contains(output, want) {
		p.t.Fatalf("%v: exit code %d; want a failure with %q in:\n%s", p.cmd.Args, code, want, output)
	}
}

// amend appends lines to a file and returns its path.
func (c *cluster) amend(name, lines string) string {
	c.t.Helper()
	text, err := os.ReadFile(filepath.Join(c.dir, name))
	if err != nil {
		c.t.Fatal(err)
	}
	return c.write(name, string(text)+lines)
}

func TestStandaloneControllerRefusesServerLines(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	c.startControllers(1)
	c.script("kafka-server-start", "zookeeper-1.properties").fail("is started by zookeeper-server-start.sh")
	address := regexp.MustCompile(`controller=QUORUM://(\S+)`).FindStringSubmatch(c.controllers[0].output())
	c.write("zookeeper-2/myid", "2")
	c.script("zookeeper-server-start", c.write("second.properties", fmt.Sprintf(
		"dataDir=zookeeper-2\nclientPortAddress=127.0.0.1\nclientPort=%d\nserver.1=%s:1\nserver.2=%s:1\n",
		testnode.FreePort(t), address[1], freeAddress(t)))).waitFor("a member runs standalone")

	c.controllers[0].kill()
	c.write("zookeeper-1/myid", "1")
	c.script("zookeeper-server-start", c.write("quorum.properties", fmt.Sprintf(
		"dataDir=zookeeper-1\nclientPortAddress=127.0.0.1\nclientPort=%d\nserver.1=%s:1\nserver.2=%s:1\n",
		testnode.FreePort(t), freeAddress(t), freeAddress(t)))).fail("metadata of a standalone controller")
}

func TestQuorumMistakes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	c.startControllers(3)

	// Only the controller that a broker asks first forbids deletion.
	c.controllers[0].kill()
	c.controllers[0] = c.script("zookeeper-server-start", c.amend("zookeeper-1.properties", "delete.topic.enable=false\n"))
	testnode.Until(t, timeout, "the controller serves again", func() error { return c.checkStatus(c.servers[0], "Mode: ") })
	c.script("kafka-server-start", c.write("server.properties", fmt.Sprintf(
		"listeners=PLAINTEXT://%s\nlog.dirs=logs\nzookeeper.connect=%s\ndelete.topic.enable=false\n",
		c.addresses[0], c.connectString()))).fail("controller 2000000002")

	for _, p := range c.controllers {
		p.kill()
	}
	out := testnode.Weir(t, "", "recover-quorum", "-c", filepath.Join(c.dir, "zookeeper-3.properties"))
	if !strings.Contains(out.Stdout, "Make node 2000000003 the only voter") {
		t.Errorf("recover-quorum:\n%s%s", out.Stdout, out.Stderr)
	}
}
