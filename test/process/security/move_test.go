package security

import (
	"errors"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// Alice gets one right after another. Each command works with those that the manual lists, and names a missing one.
func TestMoveRights(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{
		Members:  []testnode.Member{{LogDirs: 2}, {Roles: testnode.BrokerOnly}},
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Users: []string{"alice"}},
	})
	cluster.Start(t)
	c := commandLine{t, cluster.Node(1)}
	await := func(line, absent string) {
		t.Helper()
		testnode.Until(t, testnode.Patience, line, func() error {
			if out := c.run(line); out.Code != 0 || strings.Contains(out.Stdout, absent) {
				return errors.New(out.Stdout + out.Stderr)
			}
			return nil
		})
	}
	allow := func(right, line string) {
		t.Helper()
		c.expect("acl allow alice -y "+right, 0, "Added")
		await("alice: "+line, "Error")
	}
	await("topics --create --topic t --replica-assignment 1", "Error")
	allow("describe --topic t", "topic list")
	c.expect("alice: move list", 1, "lacks DESCRIBE on the cluster")
	c.expect("alice: move wait", 1, "lacks DESCRIBE on the cluster")
	c.expect("alice: move topic t --to 2", 1, "lacks ALTER on the cluster, ALTER_CONFIGS on the cluster")

	allow("describe --cluster", "move list")
	c.expect("alice: move wait", 0, "Nothing is moving")
	c.expect("alice: move cancel --all", 1, "lacks ALTER on the cluster$")
	c.expect("alice: move leader t-0 --to 2", 1, "lacks ALTER on the cluster$")
	c.expect("alice: move throttle 1MB", 1, "lacks ALTER_CONFIGS on the cluster$")

	allow("alter --cluster", "move partition t-0 --to 1,2 --replicas 2 --no-throttle")
	c.expect("alice: move leader t-0 --to 2", 0, "Broker 2 leads")
	c.expect("alice: move partition t-0 --to 1 --replicas 1 --no-throttle -y", 0, "Finished")

	allow("alter-configs --cluster", "move topic t --from 1 --to-dir "+c.node.LogDirs[0])
	c.expect("alice: move topic t --from 1 --to-dir "+c.node.LogDirs[1], 0, "Finished")
	c.expect("alice: move topic t --to 2", 1, "^this client lacks ALTER_CONFIGS on topic t; .*--no-throttle")

	allow("alter-configs --topic t", "move topic t --to 2")
	await("configs --describe --entity-type brokers --entity-default", "throttled")
	await("configs --describe --topic t", "throttled")
}
