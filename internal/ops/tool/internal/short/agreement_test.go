package short_test

import (
	"context"
	"html"
	"net/url"
	"strings"
	"testing"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/brokers"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/security"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/web"
	"weir/internal/ops/tool/access"
	"weir/internal/ops/tool/apply"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	clustertool "weir/internal/ops/tool/kafka/cluster"
	"weir/internal/ops/tool/topic"
	"weir/weirtest"
)

// sameChange is one change in the words of each tool.
type sameChange struct {
	name    string
	file    string // "" if weir apply cannot make the change
	options apply.Options
	command shorttest.Command
	form    []string // the console's path, then fields and values

	risk    string // a part of the text that every tool shows, or "" for a harmless change
	isGrave bool   // the later changes need the cluster without this one
}

func applyText(text string) shorttest.Command { return applyWith(text, apply.Options{}) }

func applyWith(text string, o apply.Options) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		spec, err := apply.LoadText("f", []byte(text))
		if err != nil {
			return err
		}
		return apply.Run(ctx, s, spec, o)
	}
}

// nameResource returns a topic, or the cluster for "", and its key in a file.
func nameResource(topic string) (resource admin.Binding, key string) {
	resource, key = admin.Binding{ResourceType: "TOPIC", PatternType: "LITERAL", Name: topic}, "topic: "+topic
	if topic == "" {
		resource.ResourceType, resource.Name, key = "CLUSTER", "kafka-cluster", "cluster: true"
	}
	return resource, key
}

// removeACL takes a principal's only ACL.
func (c sameChange) removeACL(permission, who, operation, topic string) sameChange {
	resource, key := nameResource(topic)
	c.file = "acls: [{principal: '" + who + "', " + key + ", allow: []}]"
	c.options.PruneACLs = true
	c.command = func(ctx context.Context, s *short.Session) error {
		return access.DeleteACLs(ctx, s, permission, access.Selection{Principal: who})
	}
	query := url.Values{"acl": {permission, who, "*", operation, resource.ResourceType, "LITERAL", resource.Name}}
	c.form = []string{"/security/acl/delete?" + query.Encode()}
	return c
}

func (c sameChange) addACL(permission, who, operation, topic string) sameChange {
	resource, key := nameResource(topic)
	c.file = "acls: [{principal: '" + who + "', " + key + ", " + strings.ToLower(permission) + ": " + operation + "}]"
	c.command = func(ctx context.Context, s *short.Session) error {
		return access.AddACLs(ctx, s, permission, access.Selection{
			Principal: who, Operations: []string{operation}, Resources: []admin.Binding{resource},
		})
	}
	c.form = []string{
		"/security/acl", "permission", permission, "principal", who, "host", "*", "operation", operation,
		"type", resource.ResourceType, "pattern", "LITERAL", "name", resource.Name,
	}
	return c
}

func (c sameChange) setPassword(user string) sameChange {
	// The listener cannot compare passwords, so only the iterations show a change.
	c.file = "users: {" + user + ": {password: {env: PATH}, iterations: 8192}}"
	c.command = func(ctx context.Context, s *short.Session) error {
		return access.SetPassword(ctx, s, user, access.Credentials{Password: access.PasswordSource{Variable: "PATH"}})
	}
	c.form = []string{"/security/user", "name", user, "mechanism", "SCRAM-SHA-512", "password", "p", "again", "p"}
	return c
}

func (c sameChange) setQuota(user *string) sameChange {
	c.file, c.form = "<default>", []string{"/security/quota", "user-default", "1"}
	if user != nil {
		c.file, c.form = *user, []string{"/security/quota", "user", *user}
	}
	c.file = "quotas: [{user: " + c.file + ", producer_byte_rate: 1000000}]"
	c.form = append(c.form, "key", "producer_byte_rate", "value", "1000000")
	c.command = func(ctx context.Context, s *short.Session) error {
		return access.SetQuotas(ctx, s, access.Entity{"user": user}, []string{"producer_byte_rate=1000000"})
	}
	return c
}

func (c sameChange) setRetention(value string) sameChange {
	c.file = "topics: {t: {config: {retention.ms: " + value + "}}}"
	c.form = []string{"/topics/configure", "name", "t", "key", "retention.ms", "value", value}
	c.command = func(ctx context.Context, s *short.Session) error {
		if value == "default" {
			return topic.Unset(ctx, s, "t", []string{"retention.ms"})
		}
		return topic.Set(ctx, s, "t", []string{"retention.ms=" + value})
	}
	if value == "default" {
		c.form = append(c.form, "reset", "1")
	}
	return c
}

// check holds every tool to the rule of consent, and then makes the change unless it is grave.
func (c sameChange) check(t *testing.T, cluster *shorttest.Cluster, console *pagetest.Console) {
	t.Helper()
	page := html.UnescapeString(console.Post(c.form[0], c.form[1:]...))
	needsName := strings.Contains(page, `name="confirm"`)
	isPreview := strings.Contains(page, `name="id" value="`)
	if !isPreview || !strings.Contains(page, c.risk) || needsName != (c.risk != "") {
		t.Errorf("%s, in the console: %s", c.name, page)
	}
	run := func(s short.Session, command shorttest.Command, isRefused bool) {
		t.Helper()
		output, code := cluster.Output(s, command)
		warns := strings.Contains(output, "Warning") || strings.Contains(output, " ! ")
		if warns != (c.risk != "") || !strings.Contains(output, c.risk) || (code != 0) != isRefused {
			t.Errorf("%s: exit code %d after %s", c.name, code, output)
		}
	}
	if c.risk == "" {
		run(short.Session{DryRun: true}, c.command, false)
		run(shorttest.Answer("no", nil), applyWith(c.file, c.options), false)
		run(shorttest.Answer("no", nil), c.command, false)
		return
	}
	commands := []shorttest.Command{c.command}
	if c.file != "" {
		commands = append(commands, applyWith(c.file, c.options))
	}
	for _, command := range commands {
		run(shorttest.Answer("no", nil), command, true)
		run(short.Session{}, command, true)
	}
	run(short.Session{Yes: true, DryRun: c.isGrave}, commands[len(commands)-1], false)
}

func startSecured(t *testing.T, more ...weirtest.Option) (*weirtest.Cluster, *shorttest.Cluster, *pagetest.Console) {
	const authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	nodes := weirtest.Start(t, append(more, weirtest.Setting("authorizer.class.name", authorizer))...)
	console := pagetest.New(t, nodes.Bootstrap(), func(rt *web.Router) {
		brokers.Register(rt)
		security.Register(rt)
		topics.Register(rt)
	})
	return nodes, shorttest.Connect(t, nodes.Bootstrap()), console
}

func createUser(t *testing.T, cluster *shorttest.Cluster, name string) {
	password, err := admin.HashPassword("SCRAM-SHA-512", "first", admin.MinSCRAMIterations)
	cluster.Check(err)
	cluster.Check(admin.AlterSCRAM(t.Context(), cluster.Client, name, []admin.SCRAMPassword{password}, nil))
	cluster.Await(short.Session{}, access.ListUsers, 0, name)
}

func TestToolsAgreeOnRisksForNodes(t *testing.T) {
	t.Parallel()
	const jaas = `org.apache.kafka.common.security.scram.ScramLoginModule required username="nodes" password="first";`
	const protocols = "CLIENT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"
	_, cluster, console := startSecured(t, weirtest.Nodes(2),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true"),
		weirtest.Setting("listener.security.protocol.map", protocols),
		weirtest.Setting("sasl.enabled.mechanisms", "SCRAM-SHA-512"),
		weirtest.Setting("sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-512"),
		weirtest.Setting("listener.name.internal.scram-sha-512.sasl.jaas.config", jaas))
	createUser(t, cluster, "nodes")
	cluster.Await(short.Session{}, func(ctx context.Context, s *short.Session) error { // both brokers know the user
		s.Reportf("%t", s.NewJudge(ctx).ReadLogins().IsComplete)
		return nil
	}, 0, "true")
	password := sameChange{name: "the nodes' password", risk: `log in to each other as "nodes"`, isGrave: true}.
		setPassword("nodes")
	for _, c := range []sameChange{
		password,
		sameChange{name: "the cluster's first ACL", risk: "would lose CLUSTER_ACTION", isGrave: true}.
			addACL("ALLOW", "User:ANONYMOUS", "ALTER", ""),
	} {
		c.check(t, cluster, console)
	}
	uncompared := applyText("users: {nodes: {password: {env: PATH}}}")
	cluster.Expect(short.Session{}, uncompared, 1, "cannot be compared.*Nothing was changed.*--yes")
	cluster.Expect(short.Session{Yes: true, DryRun: true}, uncompared, 0, "log in to each other.*Dry run")
	const rights = "acls: [{principal: User:ANONYMOUS, cluster: true, allow: all}, " +
		"{principal: User:nodes, cluster: true, allow: all}]"
	cluster.Expect(short.Session{Yes: true}, applyText(rights), 0, "Made 2 changes")
	removal := sameChange{name: "the nodes' ACL", risk: "User:nodes, would lose CLUSTER_ACTION", isGrave: true}
	removal.removeACL("ALLOW", "User:nodes", "ALL", "").check(t, cluster, console)
}

func TestToolsAgreeOnRisksForClients(t *testing.T) {
	t.Parallel()
	_, cluster, console := startSecured(t,
		weirtest.Topic("t", 1, "retention.ms=864000000"), weirtest.Setting("allow.everyone.if.no.acl.found", "true"))
	createUser(t, cluster, "app")
	for _, c := range []sameChange{
		sameChange{name: "a client's password", risk: "old password"}.setPassword("app"),
		sameChange{name: "a topic's first ACL", risk: "first ACL"}.addACL("ALLOW", "User:app", "READ", "u"),
		sameChange{name: "its second ACL"}.addACL("ALLOW", "User:app", "WRITE", "u"),
		sameChange{name: "a DENY"}.addACL("DENY", "User:guest", "WRITE", "u"),
		sameChange{name: "its removal", risk: "Without this DENY"}.
			removeACL("DENY", "User:guest", "WRITE", "u"),
		sameChange{name: "a topic's only ACL", risk: "first ACL"}.addACL("ALLOW", "User:solo", "READ", "w"),
		sameChange{name: "its removal", risk: "opens it to everyone", isGrave: true}.
			removeACL("ALLOW", "User:solo", "READ", "w"),
		sameChange{name: "an ALLOW for all", risk: "access to every client"}.
			addACL("ALLOW", "User:*", "ALL", "u"),
		sameChange{name: "a DENY for all", risk: "access from every client"}.
			addACL("DENY", "User:*", "DELETE", "u"),
		sameChange{name: "a user's quota"}.setQuota(new("app")),
		sameChange{name: "a default quota", risk: "limits every client"}.setQuota(nil),
		sameChange{name: "less retention", risk: "will be deleted", isGrave: true}.setRetention("9d"),
		sameChange{name: "the default retention", risk: "will be deleted", isGrave: true}.setRetention("default"),
		sameChange{name: "more retention"}.setRetention("40d"),
		{
			name: "a limit on connections", risk: "decides who can connect",
			form: []string{"/brokers/configure", "id", "1", "key", "max.connections.per.ip", "value", "1000"},
			command: func(ctx context.Context, s *short.Session) error {
				return clustertool.Set(ctx, s, clustertool.AllBrokers, []string{"max.connections.per.ip=1000"})
			},
		},
		{
			name: "more partitions", risk: "map to other partitions",
			file: "topics: {t: {partitions: 2, config: {retention.ms: 40d}}}",
			form: []string{"/topics/add-partitions", "name", "t", "partitions", "2"},
			command: func(ctx context.Context, s *short.Session) error {
				return topic.AddPartitions(ctx, s, "t", 1, false)
			},
		},
	} {
		c.check(t, cluster, console)
	}
	lone := sameChange{name: "a single node's rights", risk: "once the cluster has a second node"}
	lone.addACL("ALLOW", "User:ANONYMOUS", "ALTER", "").check(t, cluster, console)
}

func TestNodesThatAreSuperUsersNeedNoProtection(t *testing.T) {
	t.Parallel()
	nodes, cluster, console := startSecured(t, weirtest.Nodes(3),
		weirtest.Setting("super.users", "User:ANONYMOUS"), weirtest.Setting("allow.everyone.if.no.acl.found", "true"))
	first := sameChange{name: "the cluster's first ACL", risk: "first ACL"}
	first.addACL("ALLOW", "User:ANONYMOUS", "ALTER", "").check(t, cluster, console)
	cluster.Expect(short.Session{}, applyText("acls: [{principal: User:ops, cluster: true, allow: all}]"), 0, "Made")
	deny := applyText("acls: [{principal: User:ops, cluster: true, deny: cluster-action}]")
	cluster.Await(short.Session{DryRun: true}, deny, 0, "on cluster Dry run")

	nodes.Node(3).Stop() // it may have another login
	cluster.Await(short.Session{DryRun: true}, deny, 0, "unknown whether the nodes are super users")
}
