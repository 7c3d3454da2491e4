package agreement

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/access"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/internal/ops/tool/produce"
	"weir/weirtest"
)

// listFormRows returns the rows of the changes to records, ACLs, users and quotas.
func listFormRows() []row {
	records := row{path: "/records/produce", name: "a key's partition", compare: compareProducers}
	return slices.Concat([]row{records}, listACLRows(), listUserRows(), listQuotaRows())
}

func withAuthorizer(more ...weirtest.Option) []weirtest.Option {
	return append(more, weirtest.Setting("super.users", "User:ANONYMOUS"),
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
}

func openByDefault() weirtest.Option {
	return weirtest.Setting("allow.everyone.if.no.acl.found", "true")
}

func selectRead(who, topic string) access.Selection {
	resource := admin.Binding{ResourceType: "TOPIC", PatternType: "LITERAL", Name: topic}
	return access.Selection{Principal: who, Operations: []string{"read"}, Resources: []admin.Binding{resource}}
}

func allowRead(who, topic string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		return access.AddACLs(ctx, s, "ALLOW", selectRead(who, topic))
	}
}

func limitUser(user *string, limit string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		return access.SetQuotas(ctx, s, access.Entity{"user": user}, []string{limit})
	}
}

func credentials(mechanism string) access.Credentials {
	return access.Credentials{Password: access.PasswordSource{Variable: "PATH"}, Mechanism: mechanism}
}

func createUser(name string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		return access.CreateUser(ctx, s, name, credentials(""), false)
	}
}

// runFirst prepares a scene with commands.
func runFirst(commands ...shorttest.Command) func(*scene) {
	return func(s *scene) {
		for _, command := range commands {
			s.Expect(short.Session{Yes: true}, command, 0, "")
		}
	}
}

func listACLRows() []row {
	add := func(name, who, topic string, want outcome, says ...string) row {
		return row{
			path: "/security/acl", name: name, cluster: withAuthorizer(), want: want, says: says,
			command: allowRead(who, topic),
			form: []string{
				"permission", "ALLOW", "principal", who, "host", "*", "operation", "READ",
				"type", "TOPIC", "pattern", "LITERAL", "name", topic,
			},
		}
	}
	const stored = "?acl=ALLOW&acl=User:erin&acl=*&acl=READ&acl=TOPIC&acl=LITERAL&acl=t"
	return []row{
		add("a name without a type", "erin", "t", proceeds, "User:erin", "also needs READ on that group"),
		add("a space in the principal", "User: erin", "t", refuses, "begins or ends with a space"),
		add("a list of topics", "User:erin", "a,b", refuses, `no topic matches "a,b"`),
		add("everyone", "User:*", "t", asks, "access to every client"),
		{
			path: "/security/acl/delete", name: "the last", compare: func(t *testing.T) {
				row{
					path: "/security/acl/delete" + stored, prepare: runFirst(allowRead("erin", "t")),
					command: func(ctx context.Context, s *short.Session) error {
						return access.DeleteACLs(ctx, s, "ALLOW", selectRead("erin", "t"))
					},
					want: asks, says: []string{"opens it to everyone"},
				}.check(startScene(t, withAuthorizer(openByDefault())...))
			},
		},
	}
}

func listUserRows() []row {
	const acl, quota = "ALLOW User:bob READ on topic t", `producer_byte_rate 1 MB/s for user bob`
	grant := []shorttest.Command{
		allowRead("bob", "t"), allowRead("bobby", "u"), allowRead("User:*", "news"),
		limitUser(new("bob"), "producer_byte_rate=1MB"),
	}
	form := func(name, mechanism string) []string {
		return []string{"name", name, "mechanism", mechanism, "password", "p", "again", "p"}
	}
	remove := func(name string, purge bool, says ...string) row {
		return row{
			path: "/security/user/delete", name: name, cluster: withAuthorizer(openByDefault()),
			prepare: runFirst(append([]shorttest.Command{createUser("bob")}, grant...)...),
			form:    []string{"user", "bob", "purge", map[bool]string{true: "1"}[purge]},
			command: func(ctx context.Context, s *short.Session) error {
				return access.DeleteUsers(ctx, s, []string{"bob"}, purge)
			},
			want: asks, says: append(says, acl, quota), omits: []string{"bobby", "news"},
		}
	}
	return []row{
		{
			path: "/security/user", name: "an heir", cluster: withAuthorizer(), prepare: runFirst(grant...),
			form: form("bob", "SCRAM-SHA-512"), command: createUser("bob"),
			want: proceeds, says: []string{"inherits", acl, quota, "on topic news"}, omits: []string{"bobby"},
		},
		{
			path: "/security/user", name: "no authorizer", form: form("bob", "SCRAM-SHA-512"),
			command: createUser("bob"), want: proceeds, omits: []string{"inherits"},
		},
		{
			path: "/security/user", name: "a principal", form: form("User:bob", "SCRAM-SHA-512"),
			command: createUser("User:bob"), want: refuses, says: []string{"belong only in ACLs"},
		},
		{
			path: "/security/user", name: "another mechanism", prepare: runFirst(createUser("bob")),
			form: form("bob", "SCRAM-SHA-256"),
			command: func(ctx context.Context, s *short.Session) error {
				return access.SetPassword(ctx, s, "bob", credentials("SCRAM-SHA-256"))
			},
			want: asks, says: []string{"SCRAM-SHA-512 stays valid"},
		},
		remove("the passwords alone", false, "stay, and apply to a later user", "them too|quotas too"),
		remove("with its access", true, "are deleted too", "opens it to everyone"),
	}
}

func listQuotaRows() []row {
	set := func(user, key, limit string, want outcome, says string) row {
		return row{
			path: "/security/quota", name: user + " " + strings.ReplaceAll(limit, ",", " comma "),
			want: want, says: []string{says},
			form: []string{"user", user, "key", key, "value", limit}, command: limitUser(&user, key+"="+limit),
		}
	}
	const bytes, percent = "producer_byte_rate", "request_percentage"
	return []row{
		set("User:dave", bytes, "1MB", refuses, "belong only in ACLs"),
		set("*", bytes, "1MB", refuses, "choose the default"),
		set("dave", bytes, "1.5 MB/s", proceeds, `\b1500000\b`),
		set("dave", bytes, "1,000", proceeds, `\b1000\b`),
		set("dave", bytes, "unlimited", refuses, "remove it"),
		set("dave", percent, "50%", proceeds, `\b50\b`),
		set("dave", percent, "1,500", refuses, "above 0"),
		{
			path: "/security/quota", name: "the default", want: asks, says: []string{"limits every client"},
			form:    []string{"user-default", "1", "key", bytes, "value", "1MB"},
			command: limitUser(nil, bytes+"=1MB"),
		},
		{
			path: "/security/quota/delete", name: "a user's", prepare: runFirst(limitUser(new("dave"), percent+"=25")),
			form: []string{"of", "user=dave", "key", percent}, want: proceeds, says: []string{`\b25\b`},
			command: func(ctx context.Context, s *short.Session) error {
				return access.UnsetQuotas(ctx, s, access.Entity{"user": new("dave")}, []string{percent})
			},
		},
	}
}

// compareProducers needs a function, because weir produce has no preview.
func compareProducers(t *testing.T) {
	s := startScene(t, weirtest.Topic("t", 7))
	for _, key := range []string{"a", "b", "order-17"} {
		var printed strings.Builder
		stderr, code := shorttest.Run(t.Context(), nil, &printed, func(ctx context.Context, e *cli.Env) error {
			o := produce.Options{Topic: "t", Key: []byte(key), Value: []byte("v"), Acknowledge: true}
			return produce.Run(ctx, e, client.Options{Bootstrap: s.nodes.Bootstrap()}, o)
		})
		written := regexp.MustCompile(`"partition":(\d+)`).FindStringSubmatch(printed.String())
		if code != 0 || written == nil {
			t.Fatalf("exit code %d: %s%s", code, &printed, stderr)
		}
		page := s.preview("/records/produce", "topic", "t", "key", key, "value", "v")
		if !strings.Contains(page.text, fmt.Sprintf("Partition %s Key", written[1])) {
			t.Errorf("the command has written %s to partition %s: %s", key, written[1], page.text)
		}
	}
}
