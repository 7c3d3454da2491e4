package apply

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"weir/test/harness/testnode"
)

func TestNodesKeepTheirLoginAndRights(t *testing.T) {
	testnode.SkipIfShort(t)
	nodes := testnode.NewCluster(t, testnode.ClusterOptions{
		Members:  []testnode.Member{{Roles: testnode.ControllerOnly}, {Roles: testnode.BrokerOnly}},
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Mechanisms: []string{"SCRAM-SHA-512"}},
		Props:    map[string]string{"allow.everyone.if.no.acl.found": "true"},
	})
	nodes.Start(t)
	c := cluster{Node: nodes.Nodes[1]}.as(testnode.AdminUser)
	const nodesUser = "users: {" + testnode.NodeUser + ": {password: {env: PASSWORD}}}"
	t.Setenv("PASSWORD", testnode.Password(testnode.NodeUser))
	c.apply(t, nodesUser, 0, matches)
	t.Setenv("PASSWORD", secret)
	c.apply(t, nodesUser, 1, "The nodes log in to each other")

	const appUser = "users: {app: {password: {env: PASSWORD}}}"
	c.apply(t, appUser, 0, "Made 1 change.")
	t.Setenv("PASSWORD", secret+"new")
	c.apply(t, appUser, 1, "! Clients with the old password")

	// The nodes are super users, which the broker can tell only while the controller responds.
	const firstACL = "acls: [{principal: User:dashboard, cluster: true, allow: describe}]"
	nodes.Nodes[0].Signal(t, syscall.SIGSTOP)
	c.apply(t, firstACL, 2, "unknown whether the nodes are super users", "--check")
	nodes.Nodes[0].Signal(t, syscall.SIGCONT)
	testnode.Until(t, testnode.Patience, "a run that knows the nodes", func() error {
		out := testnode.Weir(t, firstACL, append([]string{"apply", "-", "--dry-run"}, c.flags...)...)
		if out.Code != 0 || strings.Contains(out.Stdout, "the nodes") {
			return fmt.Errorf("got %+v", out)
		}
		return nil
	})
}

func TestFirstClusterACLOnKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	members := []testnode.Member{{System: testnode.Apache}}
	t.Run("super users", func(t *testing.T) { testFirstClusterACL(t, newOpenCluster(t, members, "User:ANONYMOUS")) })
	// Even a single node sends requests to its own controller.
	t.Run("no super users", func(t *testing.T) { testFirstClusterACL(t, newOpenCluster(t, members, "")) })
}

func newOpenCluster(t *testing.T, members []testnode.Member, superUsers string) *testnode.Cluster {
	props := map[string]string{
		"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found": "true",
	}
	if superUsers != "" {
		props["super.users"] = superUsers
	}
	return testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Props: props})
}

func testFirstClusterACL(t *testing.T, nodes *testnode.Cluster) {
	nodes.Start(t)
	c := cluster{flags: []string{"-b", nodes.Node(1).Addr}}
	const firstACL = "acls: [{principal: User:ANONYMOUS, cluster: true, allow: alter}]"
	c.apply(t, firstACL, 1, "unknown whether the nodes are super users")
	const topic = "topics: {t: {replicas: 1}}\nacls: [{principal: User:ANONYMOUS, topic: t, allow: all}]"
	c.apply(t, topic, 0, "Made 2", "--yes")
}
