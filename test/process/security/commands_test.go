package security

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// commandLine runs Weir's own commands against a secured node.
type commandLine struct {
	t    *testing.T
	node *testnode.Node
}

func newCommandLine(t *testing.T, system testnode.System) commandLine {
	security := &testnode.Security{Protocol: "SASL_PLAINTEXT", Mechanisms: []string{"SCRAM-SHA-512"}}
	props := map[string]string{"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"}
	options := testnode.Options{System: system, Security: security, Props: props, LogDirs: 2}
	return commandLine{t, testnode.New(t, options)}
}

// run runs a line as the administrator, or after "alice: " as her. Her password is on standard input.
func (c commandLine) run(line string) testnode.Output {
	user := testnode.AdminUser
	if rest, ok := strings.CutPrefix(line, "alice: "); ok {
		user, line = "alice", rest
	}
	args := append(strings.Fields(line), "-b", c.node.Addr, "--command-config", c.node.Secured.ClientProperties(user))
	return testnode.Weir(c.t, testnode.Password("alice")+"\n", args...)
}

// expect checks a line's exit code, and matches its output, in which each run of white space counts as one space.
func (c commandLine) expect(line string, code int, pattern string) {
	c.t.Helper()
	out := c.run(line)
	text := strings.Join(strings.Fields(out.Stdout+out.Stderr), " ")
	c.t.Logf("$ %s\n%s%s", line, out.Stdout, out.Stderr)
	if out.Code != code || !regexp.MustCompile(pattern).MatchString(text) || strings.Contains(text, "-secret") {
		c.t.Errorf("%s: exit code %d, want %d and %q without a password", line, out.Code, code, pattern)
	}
}

func TestAccessCommands(t *testing.T) {
	t.Parallel()
	c := newCommandLine(t, testnode.Ours)
	checkAccessCommands(c)
	c.expect("acl allow bob write --topic t --host 10.0.0.0/8", 0, "Added 1 ACL")
	c.expect("acl explain bob write --topic t --host 10.1.2.3", 0, "from 10.0.0.0/8")
	backup := filepath.Join(testnode.TempDir(t), "backup")
	c.expect("backup --to "+backup, 0, "")
	c.expect("user create alice --password-file - --mechanism scram-sha-512", 0, "Created user alice")
	c.expect("alice: restore --topic shop.a --from "+backup, 1, "needs an administrator")
	// Alice has produced to this topic with no right to read its settings.
	if log := c.node.LogText(t); strings.Contains(log, "DESCRIBE_CONFIGS resource_type=TOPIC resource=shop.a") {
		t.Errorf("an allowed write was logged as a denial:\n%s", log)
	}
}

func TestAccessCommandsKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	checkAccessCommands(newCommandLine(t, testnode.Apache))
}

func checkAccessCommands(c commandLine) {
	c.node.Start(c.t)
	c.expect("user create alice", 1, "add --password-file")
	c.expect("user create alice --password-env PATH --iterations 5000", 0, "Created user alice")
	c.expect("user create alice --password-file -", 1, "exists already")
	c.expect("user create alice --password-file - --if-not-exists", 0, "left as it is")
	c.expect("user set-password alice --password-file - --mechanism SCRAM-SHA-256 -y", 0, "stays valid")
	c.expect("user set-password alice --password-file -", 1, "add --yes")
	c.expect("alice: topic list", 1, "(?i)authentication")
	c.expect("user set-password alice --password-file - -y", 0, "alice SCRAM-SHA-256,SCRAM-SHA-512")
	c.expect("configs --describe --user alice", 0, "SCRAM-SHA-512=iterations=5000")
	c.expect("topic create shop.a shop.b", 0, "")
	c.expect("produce shop.b tea", 0, "")
	c.expect("topic list --size", 0, `BYTES shop.b 1 1 \S+ ?B [1-9]\d+ shop.a`)
	c.expect("topic list", 0, "^TOPIC PARTITIONS REPLICAS shop.a 1 1 shop.b 1 1$")
	c.expect("alice: acl list", 1, "needs DESCRIBE on the cluster")
	c.expect("alice: topic list --size", 1, "needs DESCRIBE on the cluster")
	checkACLCommands(c)

	c.expect("quota set --user alice producer_byte_rate=1MB/s", 0, "alice - - producer_byte_rate - 1000000")
	c.expect("quota set --user alice --default-client-id producer_byte_rate=2MB", 0, "rate - 2000000")
	c.expect("quota set --default-user request_percentage=50", 1, "add --yes")
	c.expect("quota set --user * request_percentage=50", 1, "--default-user")
	c.expect("quota set --user alice producer_byte_rate=0", 1, "above 0")
	c.expect("quota set producer_byte_rate=1", 1, "applies to a user")
	c.expect("quota unset --user alice producer_byte_rate", 0, "1000000 -")
	c.expect("quota unset --user <default> producer_byte_rate", 1, "--default-user")
	c.expect("quota list", 0, "LIMIT alice <default> - producer_byte_rate 2000000$")
	c.expect("quota list --user bob -o json", 0, `^\[\]$`)

	c.expect("user delete alice alicia -y", 1, "no SCRAM user")
	c.expect("user delete alice --purge", 1, "are deleted too.*producer_byte_rate 2 MB/s for user alice.*add --yes")
	c.expect("user delete alice -y", 0, "Deleted user alice")
	c.expect("user list", 0, "MECHANISMS admin SCRAM-SHA-512 node")
}

func checkACLCommands(c commandLine) {
	for words, refusal := range map[string]string{
		"alice read --topic shop.*":         "use --topic-prefix",
		"alice read --topic-prefix *":       "a prefix takes no",
		"alice read --topic a,b":            "repeat the flag",
		"alice,bob read --topic a":          "one principal",
		"user:alice read --topic a":         "matches no client",
		"Group:* read --topic a":            "not a wildcard",
		"alice read --topic a --host name":  "matches no client",
		"alice read":                        "name a resource",
		"alice produce --topic a --group g": "does not apply to group g",
		"alice read,write --group g":        "write applies to none",
		"alice read dry-run --topic a":      "not an operation",
		"alice all --topic a --cluster":     "a command of its own",
		"* read --topic a":                  "add --yes",
	} {
		c.expect("acl allow "+words, 1, refusal)
	}
	c.expect("acl deny alice consume --topic a --group g", 1, "other topics.*add --yes")
	c.expect("acl list -o json", 0, `^\[\]$`)
	c.expect("acl allow alice consume --topic-prefix shop. --group g", 0, "Added 2 ACLs")
	c.expect("acl allow alice consume --topic-prefix shop. --group g", 0, "exist already")
	c.expect("alice: consume shop.b -g g -n 1", 0, "tea")
	c.expect("acl explain alice consume --topic shop.b --group g", 0, "by ALLOW User:alice READ on topics starting")
	c.expect("alice: produce shop.a x", 1, "(?i)authoriz")
	c.expect("acl explain alice produce --topic shop.a", 2, "no ACL allows it")
	c.expect("acl allow alice produce --topic shop.a", 0, "Added 1 ACL")
	c.expect("alice: produce shop.a x", 0, "")
	c.expect("acl deny alice write --topic * --host 127.0.0.1", 0, "Added 1 ACL")
	c.expect("alice: produce shop.a x", 1, "(?i)authoriz")
	c.expect("acl explain alice write --topic shop.a --host 127.0.0.1", 2, "by DENY .* despite ALLOW")
	c.expect("acl explain alice write --topic shop.a", 0, "unless DENY")
	c.expect("acl deny Group:interns read --topic shop.b", 0, "only OAuth logins")
	c.expect("acl explain alice read --topic shop.b --member-of interns -o json", 2, `"allowed": false.*Group:interns`)
	c.expect("acl list --group g", 0, `HOST User:alice ALLOW READ GROUP LITERAL g \*$`)
	c.expect("acl delete alice read --topic shop.b -y", 1, "no such ALLOW")
	c.expect("acl list bob", 0, "may apply too")
	c.expect("acl delete alice write --topic shop.a --topic typo -y", 1, "for topic typo, so nothing")
	c.expect("acl delete alice produce -y", 0, "Deleted 1 ACL")
	c.expect("acl delete alice", 1, "add --yes")
	c.expect("acl delete alice -y", 0, "Deleted 2 ACLs.*keeps 1 ACL")
	c.expect("acl delete alice --deny -y", 0, "Deleted 1 ACL")
	c.expect("acl list", 0, `HOST Group:interns DENY READ TOPIC LITERAL shop.b \*$`)
}

// Each change is first a dry run, then unattended, and then confirmed if need be. That proves that its probe would
// have noticed. A line that ends in "?" has a warning or cannot be undone.
func TestEveryChangeFollowsTheRuleOfConsent(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := newCommandLine(t, testnode.Ours)
	c.node.EnableRegistry(t)
	c.node.Start(t)
	dir := testnode.TempDir(t)
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	schema, backup := write("s.avsc", `"string"`), filepath.Join(dir, "backup")
	for _, line := range []string{"topic create t", "produce t a", "produce t b", "consume t -g g"} {
		c.expect(line, 0, "")
	}
	c.expect("backup --to "+backup, 0, "")
	c.expect("move topic t --from 1 --to-dir "+c.node.LogDirs[0], 0, "")
	for _, step := range [][2]string{
		{"restore --topic t --as copy --from " + backup, "topic list"},
		{"move topic t --from 1 --to-dir " + c.node.LogDirs[1], "log-dirs --describe --topic-list t"},
		{"move partition t-0 --from 1 --to-dir " + c.node.LogDirs[0], "log-dirs --describe --topic-list t"},
		{"group seek g start?", "group describe g"},
		{"group skip g --topic t:0?", "group describe g"},
		{"copy dlq.g --back?", "topic describe t"},
		{"group delete g?", "group list"},
		{"topic create u", "topic list"},
		{"topic set t max.message.bytes=1000", "topic config t"},
		{"topic unset t max.message.bytes", "topic config t"},
		{"topic set t retention.ms=6d?", "topic config t"},
		{"topic set t retention.ms=30d", "topic config t"},
		{"topic unset t retention.ms?", "topic config t"},
		{"topic create brief -c retention.ms=30?", "topic list"},
		{"apply " + write("new.yaml", "topics: {applied: {}}"), "topic list"},
		{"apply " + write("grown.yaml", "topics: {applied: {partitions: 2}}") + "?", "topic list"},
		{"apply " + write("tiny.yaml", "topics: {tiny: {config: {retention.ms: 30}}}") + "?", "topic list"},
		{"topic set t flush.messages=10000", "topic config t"},
		{"topic set t weir.sync.enable=False?", "topic config t"},
		{"topic unset t weir.sync.enable", "topic config t"},
		{"topic create fast -c weir.sync.enable=false?", "topic list"},
		{"apply -f " + write("f.yaml", "topics: {quick: {config: {weir.sync.enable: false}}}") + "?", "topic list"},
		{"apply -f " + write("g.yaml", "topics: {t: {config: {weir.sync.enable: false}}}") + "?", "topic config t"},
		{"cluster set log.flush.interval.messages=10000", "cluster get log.flush.interval.messages"},
		{"cluster set weir.sync.enable=false?", "topic config u weir.sync.enable"},
		{"cluster unset weir.sync.enable", "topic config u weir.sync.enable"},
		{"topic trim t --offset 1?", "consume t"},
		{"topic empty t?", "consume t"},
		{"topic add-partitions t 1?", "topic list"},
		{"topic protect t", "topic protections"},
		{"topic unprotect t", "topic protections"},
		{"topic protect --prefix app", "topic protections"},
		{"topic unprotect applied?", "topic protections -o json"},
		{"topic delete u?", "topic list"},
		{"cluster set message.max.bytes=2MB", "cluster get message.max.bytes"},
		{"cluster unset message.max.bytes", "cluster get message.max.bytes"},
		{"cluster set max.connections.per.ip=1000?", "cluster get max.connections.per.ip"},
		{"cluster set weir.topic.rule.name.pattern=x.*?", "cluster get weir.topic.rule.name.pattern"},
		{"drain 1", "drain"},
		{"drain 1 --undo", "drain"},
		{"schema register s " + schema, "schema list"},
		{"schema delete s?", "schema list"},
		{"user create alice --password-file - --mechanism scram-sha-256", "user list"},
		{"user set-password alice --password-file - --mechanism scram-sha-512?", "user list"},
		{"user delete alice?", "user list"},
		{"acl allow alice read --topic t", "acl list"},
		{"acl deny alice write --topic t", "acl list"},
		{"acl allow * read --topic t?", "acl list"},
		{"acl delete alice?", "acl list"},
		{"quota set --user alice producer_byte_rate=1MB", "quota list"},
		{"quota unset --user alice producer_byte_rate", "quota list"},
		{"quota set --default-user producer_byte_rate=1GB?", "quota list"},
	} {
		change, needsConsent := strings.CutSuffix(step[0], "?")
		probe := step[1]
		before := c.run(probe).Stdout
		c.expect(change+" --yes --dry-run", 0, "(?i)nothing was changed")
		if needsConsent {
			c.expect(change+" --execute", 1, "Nothing was changed.*add --yes")
		}
		if after := c.run(probe).Stdout; after != before {
			t.Fatalf("without consent, %s changed\n%s\nto\n%s", change, before, after)
		}
		if needsConsent {
			change += " --yes"
		}
		out := c.run(change + " --execute")
		if out.Code != 0 || !needsConsent && strings.Contains(out.Stdout+out.Stderr, "Warning") {
			t.Errorf("%s: exit code %d after %s%s", change, out.Code, out.Stdout, out.Stderr)
		}
		testnode.Until(t, 20*time.Second, change, func() error {
			if c.run(probe).Stdout == before {
				return errors.New("it has changed nothing")
			}
			return nil
		})
	}
}
