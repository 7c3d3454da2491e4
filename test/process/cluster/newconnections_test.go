package cluster

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

// awaitVerdict repeats a command until it has that exit code and prints that text.
func awaitVerdict(t *testing.T, at *testnode.Node, line string, code int, text string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, line, func() error {
		out := testnode.Weir(t, "", append(strings.Fields(line), "--bootstrap-server", at.Addr)...)
		if out.Code != code || !strings.Contains(out.Stdout, text) {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
}

// The broker relays the report of the dedicated controllers, whose login at each other no other node could test.
func TestWrongAddressOfAVoterIsFoundBeforeTheFailover(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	joins := testnode.Member{
		Roles: testnode.ControllerOnly, Props: map[string]string{"controller.quorum.auto.join.enable": "true"},
	}
	first := testnode.Member{Roles: testnode.ControllerOnly, First: true}
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{first, joins, joins, {Roles: testnode.BrokerOnly}}, Dynamic: true,
	})
	const key = "controller.quorum.bootstrap.servers"
	leader, _, _ := strings.Cut(c.Node(1).Prop(key), ",")
	for _, n := range c.Nodes {
		n.SetProp(t, key, leader)
	}
	c.Start(t)
	broker, moved := c.Node(4), c.Node(3)
	awaitVerdict(t, broker, "safe-to-stop 1", 0, "can be stopped")

	moved.Kill(t)
	out := testnode.Weir(t, "", "doctor", "--quick", "--bootstrap-server", broker.Addr)
	if strings.Contains(out.Stdout, "new connections") {
		t.Errorf("a stopped voter counts: %s", out.Stdout)
	}
	moved.SetProp(t, "advertised.listeners", fmt.Sprintf("CONTROLLER://127.0.0.1:%d", testnode.FreePort(t)))
	moved.Start(t)
	awaitVerdict(t, broker, "safe-to-stop 1", 1, "controllers 2, 3 could not elect a leader")
	awaitVerdict(t, broker, "doctor --quick", 1, "nodes 1, 2, 4 cannot open new connections to controller 3")
	awaitVerdict(t, broker, "safe-to-stop 3", 0, "can be stopped")
}

func TestUntrustedCertificateIsFoundBeforeTheFailover(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members:  testnode.Nodes(3, testnode.Member{}),
		Security: &testnode.Security{Protocol: "PLAINTEXT", ControllerProtocol: "SSL", NoAuthorizer: true},
	})
	c.Start(t)
	leader := c.Node(c.WaitLeader(t, testnode.Patience, -1).Leader)
	odd := c.Node(leader.ID%3 + 1)
	stopLeader := fmt.Sprint("safe-to-stop ", leader.ID)
	awaitVerdict(t, leader, stopLeader, 0, "can be stopped")

	// The node trusts the new authority, so only its peers can tell that they do not.
	ca, other := odd.Secured.CA, testcert.NewCA(t, "other CA")
	odd.ReplaceTruststore(t, &ca.Cert, &other.Cert)
	odd.ReplaceCertificate(t, other)
	awaitVerdict(t, leader, stopLeader, 1, "could not elect a leader")
	awaitVerdict(t, leader, "doctor --quick", 1, fmt.Sprint("cannot authenticate with controller ", odd.ID))
	awaitVerdict(t, leader, fmt.Sprint("safe-to-stop ", odd.ID), 0, "can be stopped")

	odd.ReplaceCertificate(t, ca)
	awaitVerdict(t, leader, stopLeader, 0, "can be stopped")
}
