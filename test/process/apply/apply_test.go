package apply

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

// cluster is a node, as one of its users reaches it.
type cluster struct {
	*testnode.Node
	flags []string
}

func startCluster(t *testing.T, system testnode.System, mechanisms ...string) cluster {
	n := testnode.New(t, testnode.Options{System: system, Security: &testnode.Security{
		Protocol: "SASL_PLAINTEXT", Mechanisms: append([]string{"PLAIN"}, mechanisms...), Users: []string{"ops"},
	}})
	n.Start(t)
	return cluster{Node: n}.as(testnode.AdminUser)
}

func (c cluster) as(user string) cluster {
	c.flags = []string{"-b", c.Addr, "--command-config", c.Secured.ClientProperties(user)}
	return c
}

// run checks a command's exit code, and that its output has the wanted text and no password.
func (c cluster) run(t *testing.T, stdin string, code int, want string, args ...string) string {
	t.Helper()
	out := testnode.Weir(t, stdin, slices.Concat(args, c.flags)...)
	all := out.Stdout + out.Stderr
	if out.Code != code || !strings.Contains(all, want) || strings.Contains(all, secret) {
		t.Fatalf("%v exited with %d, want %d and %q:\n%s\ninput:\n%.999s", args, out.Code, code, want, all, stdin)
	}
	return out.Stdout
}

func (c cluster) apply(t *testing.T, text string, code int, want string, flags ...string) {
	t.Helper()
	c.run(t, text, code, want, append([]string{"apply", "-"}, flags...)...)
}

const (
	matches = "The cluster matches the files."
	secret  = "hunter2"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestApply(t *testing.T) {
	c := startCluster(t, testnode.Ours, "SCRAM-SHA-512")
	t.Run("checks come first", c.testChecks)
	t.Run("consent", c.testConsent)
	t.Run("new partitions", c.testGrowth)
	t.Run("passwords", c.testPasswords)
	t.Run("pruning", c.testPruning)
	t.Run("the last ACL", c.testLastACL)
	t.Run("ACLs precede topics", c.testOrder)
}

const (
	oneACL = "acls: [{principal: User:last, topic: last, allow: read}]"
	noACL  = "acls: [{principal: User:last, topic: last, allow: []}]"
)

func (c cluster) testLastACL(t *testing.T) {
	c.apply(t, oneACL+"\ntopics: {last: {}}", 0, "Made")
	c.apply(t, "acls: [{principal: User:ops, cluster: true, allow: alter}]", 0, "")
	c.as("ops").apply(t, noACL, 1, "add --yes", "--prune-acls") // may not read the brokers' settings
	c.apply(t, noACL, 0, "Made 1 change.", "--prune-acls")
}

// testOrder observes the order through a DENY that stops the creation itself.
func (c cluster) testOrder(t *testing.T) {
	const rights = "acls:\n- {principal: User:ops, cluster: true, allow: alter}\n" +
		"- {principal: User:ops, topic: late, allow: all}\n"
	const denied = "topics: {late: {}}\nacls: [{principal: User:ops, topic: late, deny: create}]"
	c.apply(t, rights, 0, "Made")
	c.as("ops").apply(t, denied, 1, "Some changes may have been made")
	c.apply(t, denied, 0, "+ topic late")
}

func TestClusterThatIsOpenWithoutACLs(t *testing.T) {
	n := testnode.New(t, testnode.Options{
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Mechanisms: []string{"PLAIN"}, Users: []string{"ops"}},
		Props:    map[string]string{"allow.everyone.if.no.acl.found": "true"},
	})
	n.Start(t)
	c := cluster{Node: n}.as("ops")
	c.apply(t, oneACL, 0, "Made 1 change.", "--yes")
	c.apply(t, noACL, 1, "allow.everyone.if.no.acl.found is set", "--prune-acls")
	c.apply(t, noACL, 0, "Made 1 change.", "--prune-acls", "--yes")
	const closing = "topics: {last: {}}\nacls:\n- {principal: User:ops, cluster: true, allow: alter}\n" +
		"- {principal: User:ops, topic: last, allow: describe}"
	c.apply(t, closing, 0, "Made 3 changes.", "--yes")
}

func TestBrokersWithDifferentDefaults(t *testing.T) {
	testnode.SkipIfShort(t)
	nodes := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	nodes.Nodes[1].SetProp(t, "log.retention.hours", "720")
	nodes.Start(t)
	c := cluster{flags: []string{"-b", nodes.Nodes[0].Addr}}
	c.apply(t, "topics: {a: {replicas: 3}, b: {partitions: 3, replicas: 3, protected: true}}", 0, "Made")
	nodes.Nodes[1].WaitLeaders(t)
	c.apply(t, "topics: {a: {config: {retention.ms: 14d}}}", 1, "30d (default) -> 14d")
	c.apply(t, "topics: {b: {protected: false, config: {retention.ms: 14d}}}", 0, "Made 2 changes.", "--yes")
	nodes.Nodes[2].Stop(t)
	c.apply(t, "topics: {a: {replicas: 3, config: {retention.ms: 30d}}}", 0, "Made 1 change.")
}

func (c cluster) testChecks(t *testing.T) {
	const good = "topics:\n a: {}\n"
	c.apply(t, good+" b:\n  config:\n   segment.bytes: 1", 1, "stdin:5: topic b")
	c.apply(t, good+" b: {replicas: 2}", 1, "Nothing was changed")
	c.apply(t, good+"quotas: [{user: a, connection_creation_rate: 1}]", 1, "stdin:3: the quota")
	c.apply(t, good, 0, "+ topic a", "--dry-run", "--yes")
	c.apply(t, good, 2, `"add"`, "--check", "-o", "json")
	c.apply(t, good, 0, "Made 1 change.")
	c.apply(t, good, 0, matches, "--check")
}

func (c cluster) testConsent(t *testing.T) {
	const before = "topics: {kept: {protected: true, config: {retention.ms: 30d}}}\nprotectedPrefixes: [ke]"
	const after = "topics: {kept: {protected: false, config: {retention.ms: 1d}}}"
	c.apply(t, before, 0, "Made 3 changes.")
	c.apply(t, "topics: {kept: {config: {retention.ms: 1d}}}", 1, "protected", "--yes")
	c.apply(t, after, 1, "add --yes")
	c.apply(t, before, 0, matches)
	c.apply(t, after, 0, "retention.ms 30d -> 1d", "--yes")
	c.apply(t, after, 0, matches)
	c.apply(t, before, 0, "Made 2 changes.")
	c.run(t, "", 1, "protected", "topic", "delete", "kept", "--yes")
	c.apply(t, "topics: {keen: {protected: false}}", 0, "Made", "--yes")
}

func (c cluster) testGrowth(t *testing.T) {
	c.run(t, "topics: {grown: {partitions: 1}}", 0, "Made", "apply", "-f", "-")
	c.apply(t, "topics: {grown: {partitions: 2}}", 0, "partitions 1 -> 2", "--dry-run")
	var offsets kadm.Offsets
	offsets.AddOffset("grown", 0, 0, -1)
	admin := c.Admin(t)
	must(t, admin.CommitAllOffsets(t.Context(), "idle", offsets))
	c.apply(t, "topics: {grown: {partitions: 2}}", 0, "weir group seek idle start --topic grown:1", "--yes")
	committed, err := admin.FetchOffsets(t.Context(), "idle")
	must(t, err)
	if offset, ok := committed.Lookup("grown", 1); !ok || offset.At != 0 {
		t.Errorf("the idle group has %v", committed)
	}
	c.run(t, "", 0, "", "topic", "add-partitions", "grown", "1", "--leave-groups", "--yes")
	rerun := testnode.Weir(t, "topics: {grown: {partitions: 3}}", append([]string{"apply", "-"}, c.flags...)...)
	if rerun.Code != 0 || strings.Contains(rerun.Stderr, "group") {
		t.Errorf("a run that adds no partitions has looked at groups: %+v", rerun)
	}
}

func (c cluster) testPasswords(t *testing.T) {
	const users = "users: {app: {}}"
	c.apply(t, users, 1, "WEIR_PASSWORD_APP")
	t.Setenv("WEIR_PASSWORD_APP", secret)
	c.apply(t, users, 0, "+ user app")
	c.apply(t, users, 0, matches)
	t.Setenv("WEIR_PASSWORD_APP", secret+"new")
	c.apply(t, users, 2, "~ user app", "--check")
	c.apply(t, users, 0, "Made 1 change.", "--yes")
	c.apply(t, users, 0, matches)

	const notOffered = "users: {app: {mechanisms: [SCRAM-SHA-256]}}"
	c.apply(t, notOffered, 0, "stays valid")
	c.apply(t, notOffered, 1, "add --yes")
	c.apply(t, notOffered, 0, "? user app", "--check")
	c.apply(t, notOffered, 0, "Stored 1 password again", "--yes")

	c.apply(t, "acls: [{principal: User:app, cluster: true, allow: alter}]", 0, "Made")
	file := filepath.Join(t.TempDir(), "app.properties")
	login := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=" +
		testnode.JAAS("SCRAM-SHA-512", "app", secret+"new")
	must(t, os.WriteFile(file, []byte(login), 0o600))
	t.Setenv("WEIR_PASSWORD_APP", secret+"own")
	cluster{c.Node, []string{"-b", c.Addr, "--command-config", file}}.apply(t, users, 0, "Made", "--yes")
	c.apply(t, users, 0, matches, "--check")
}

func (c cluster) testPruning(t *testing.T) {
	const other = "- {principal: User:other, topic: a, allow: read}\n"
	grant := func(operation string) string {
		return "acls:\n- {principal: User:ops, cluster: true, allow: " + operation + "}\n"
	}
	ops := c.as("ops")
	c.apply(t, grant("describe")+other, 0, "Made 2 changes.")
	ops.apply(t, grant("all"), 1, "needs ALTER on the cluster")
	ops.apply(t, grant("all"), 0, "+ acl", "--dry-run")
	c.apply(t, grant("all"), 0, "Made 1 change.")
	ops.apply(t, grant("describe"), 1, "would lose the right", "--prune-acls", "--yes")
	ops.apply(t, grant("alter"), 0, "Made 3 changes.", "--prune-acls")
	ops.apply(t, grant("alter")+other, 0, matches, "--prune-acls")
	ops.run(t, "", 0, "may be incomplete", "export", "topics")
}
