package migration

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// wantOutput fails the test for each pattern that the output lacks.
func wantOutput(t *testing.T, output string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(output) {
			t.Errorf("the output lacks %s:\n%s", pattern, output)
		}
	}
}

// TestFirstClusterPage builds the open cluster of the page. Loopback addresses stand for the machines, and background
// processes for systemd.
func TestFirstClusterPage(t *testing.T) {
	testnode.NeedsInterop(t) // bash
	t.Parallel()
	properties := regexp.MustCompile("(?s)```properties\n(.*?)```").FindStringSubmatch(readPage(t, "operate/cluster.md"))
	blocks := readBlocks(t, "cluster.md")
	if properties == nil || len(blocks) != 5 {
		t.Fatalf("the page has the file %q and %d shell blocks", properties, len(blocks))
	}
	own, shared, _ := strings.Cut(properties[1], "\n\n")
	ids, start := blocks[3], blocks[4]
	const verify = `export WEIR_BOOTSTRAP_SERVER=node1:9092,node2:9092,node3:9092
		weir metadata-quorum describe --replication
		weir topic create orders --partitions 3
		weir produce orders hello
		weir consume orders
		weir doctor --quick
`

	script := ids
	for _, n := range []string{"1", "2", "3"} {
		dir := "node" + n
		file := strings.NewReplacer("node.id=1", "node.id="+n, "node1", dir).Replace(own) + "\n" + shared
		steps := fmt.Sprintf("mkdir %s\ncat > /etc/weir/server.properties <<EOF\n%sEOF\n%s", dir, file, start)
		script += strings.NewReplacer("/etc/weir", dir, "/var/lib/weir", dir, "sudo -u weir ", "",
			"sudo systemctl enable --now --no-block weir", fmt.Sprintf("weir server %s/server.properties 2> %[1]s/log &", dir)).Replace(steps)
	}
	script += "for n in 1 2 3; do until grep -qs msg=serving node$n/log; do sleep 0.1; done; done\n" + verify + "kill -9 $(jobs -p)\n"

	var addresses []string
	for _, port := range []string{"9092", "9093", "9404"} {
		free := testnode.FreePort(t)
		for n := 1; n <= 3; n++ {
			addresses = append(addresses, fmt.Sprintf("node%d:%s", n, port), fmt.Sprintf("127.0.0.%d:%d", n, free))
		}
	}
	output := runShell(t, strings.NewReplacer(addresses...).Replace(script))
	wantOutput(t, output, `(?s)Leader\s.*Follower.*Follower`, `(?m)^hello$`, `3 of 3 brokers alive`, `Nothing is wrong`)
}

// followDemoPage runs the shell blocks of a page on three nodes, which it kills, stops and starts where the page says to type
// a command into the demo. It returns the output.
func followDemoPage(t *testing.T, name string) (output string) {
	testnode.NeedsInterop(t) // bash
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props:   map[string]string{"group.initial.rebalance.delay.ms": "0", "offsets.topic.replication.factor": "3", "min.insync.replicas": "2"},
	})
	c.Start(t)
	for _, step := range regexp.MustCompile("(?s)```sh\n(.*?)```|`([kts]) (\\d)`").FindAllStringSubmatch(readPage(t, name), -1) {
		if block := step[1]; block != "" {
			output += runShell(t, block, "WEIR_BOOTSTRAP_SERVER="+c.Node(1).Addr)
			continue
		}
		id, err := strconv.Atoi(step[3])
		check(t, err)
		n := c.Node(int32(id))
		map[string]func(testing.TB){"k": n.Kill, "t": n.Stop, "s": func(t testing.TB) { n.Start(t) }}[step[2]](t)
		awaitLiveBrokers(t, c)
	}
	return output
}

// awaitLiveBrokers waits until node 1 lists exactly the running brokers. Without a majority nothing can change, so it returns at once.
func awaitLiveBrokers(t *testing.T, c *testnode.Cluster) {
	var running []int32
	for i, n := range c.Nodes {
		if n.Running() {
			running = append(running, int32(i+1))
		}
	}
	if len(running) < 2 {
		return
	}
	admin := c.Node(1).Admin(t)
	testnode.Until(t, testnode.Patience, "the running brokers in the metadata", func() error {
		brokers, err := admin.ListBrokers(t.Context())
		if err == nil && !slices.Equal(brokers.NodeIDs(), running) {
			err = fmt.Errorf("brokers %v are listed, and %v run", brokers.NodeIDs(), running)
		}
		return err
	})
}

func TestTourPage(t *testing.T) {
	output := followDemoPage(t, "start/tour.md")
	wantOutput(t, output, `(?m)^tea$`, `(?m)^coffee$`, `(?m)^cake$`, `(?m)^Group kitchen .* lag 1$`, `(?m)^orders +0 +3 +4 +1$`, `(?m)^soup$`)
}

func TestConceptsPage(t *testing.T) {
	output := followDemoPage(t, "start/concepts.md")
	wantOutput(t, output, `(?s)Isr: 2\s+Elr: 3.*NOT_ENOUGH_REPLICAS.*strict:0:1\n.*loose:0:1\n`,
		`Topic: strict\s+Partition: 0\s+Leader: 3\s`, `Topic: loose\s+Partition: 0\s+Leader: none`)
}
