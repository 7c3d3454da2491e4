package registry

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

// startSites returns a source with a schema and the topic orders, an empty cluster, and a function that runs a command
// on the latter. That must fail with the text refusal, or succeed if the text is empty.
func startSites(t *testing.T) (source, backup *testnode.Node, run func(refusal, line string) string) {
	source = start(t, testnode.New(t, testnode.Options{Props: map[string]string{
		"authorizer.class.name":                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found":       "true",
		"weir.registry.security.listener.name": "PLAINTEXT",
	}}))
	backup = start(t, testnode.New(t, testnode.Options{ClusterID: "YmFja3VwLWNsdXN0ZXItMQ"}))
	wantID(t, source, "a", 1)
	_, err := source.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	return source, backup, runOn(t, backup)
}

func runOn(t *testing.T, n *testnode.Node) func(refusal, line string) string {
	return func(refusal, line string) string {
		t.Helper()
		out := testnode.Weir(t, "", append(strings.Fields(line), "-b", n.Addr)...)
		text := strings.Join(strings.Fields(out.Stdout+out.Stderr), " ")
		if (out.Code == 0) != (refusal == "") || !strings.Contains(text, refusal) {
			t.Fatalf("%s: %+v", line, out)
		}
		return text
	}
}

const linkDR, wrongSchema = "mirror --name dr ", "the wrong schema"

func TestMirrorWithoutSchemasIsRefused(t *testing.T) {
	t.Parallel()
	source, backup, run := startSites(t)
	wantID(t, backup, "own", 1)
	create := linkDR + "--create --topics orders --source-bootstrap-server " + source.Addr
	run("no link was created", create)
	run("", create+" --exclude-topics _schemas")

	// This is the state of a link from a release that did not take the schemas.
	run("does not copy all", linkDR+"--alter --exclude-topics nothing")
	run(wrongSchema, "doctor")
	run(wrongSchema, linkDR+"--promote --execute")
	run(wrongSchema, linkDR+"--promote --topics orders --execute")
	run(wrongSchema, linkDR+"--failover --topics orders --execute")
	run("", linkDR+"--failover --execute --yes")
}

func TestMirrorNeedsBothRightsOnTheSchemas(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for _, granted := range []kadm.ACLOperation{kadm.OpRead, kadm.OpDescribeConfigs} {
		source, _, run := startSites(t)
		grant := func(operations ...kadm.ACLOperation) {
			acls := kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ANONYMOUS")
			res, err := source.Admin(t).CreateACLs(t.Context(), acls.Operations(operations...))
			must(t, err)
			must(t, res[0].Err)
		}
		grant(kadm.OpDescribe, granted)
		create := linkDR + "--create --topics orders --source-bootstrap-server " + source.Addr
		run("lacks READ or DESCRIBE_CONFIGS", create)
		grant(kadm.OpRead, kadm.OpDescribeConfigs)
		run("", create)
	}
}

func TestPartialPromotionNeedsCurrentSchemas(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	source, backup, run := startSites(t)
	run("", "mirror --name first --create --topics _schemas --source-bootstrap-server "+source.Addr)
	run("", linkDR+"--create --topics orders --source-bootstrap-server "+source.Addr)
	run("", "mirror --name first --pause --topics _schemas")
	promote := linkDR + "--promote --topics orders --quiet-period 100ms"
	run("paused, stopped or behind", promote+" --execute")
	run("_schemas: it is paused", linkDR+"--failover --topics orders --execute")
	run("", "mirror --name first --resume --topics _schemas")
	testnode.Until(t, testnode.Patience, "the resumed mirror", func() error {
		if out := testnode.Weir(t, "", strings.Fields(promote+" -b "+backup.Addr)...); out.Code != 0 {
			return errors.New(out.Stderr)
		}
		return nil
	})
	run("", promote+" --execute")
}

func TestPartialReversalLeavesTheSchemas(t *testing.T) {
	t.Parallel()
	source, backup, run := startSites(t)
	_, err := source.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "payments")
	must(t, err)
	run("", linkDR+"--create --topics orders,payments --source-bootstrap-server "+source.Addr)
	reverse := func(refusal, flags string) string {
		const line = linkDR + "--reverse --quiet-period 100ms --source-bootstrap-server "
		return runOn(t, source)(refusal, line+backup.Addr+flags)
	}
	run("", linkDR+"--failover --topics orders --execute --yes")
	wantOutput(t, reverse("", " --topics orders"), "1 topic here")

	run("", linkDR+"--failover --execute --yes")
	wantOutput(t, reverse("", ""), "3 topics here")
	reverse(wrongSchema, " --exclude-topics payments")
	reverse(wrongSchema, " --topics orders --execute --yes")
	wantOutput(t, reverse("", " --topics orders --exclude-topics _schemas"), "1 topic here")
	wantOutput(t, reverse("", " --topics orders,_schemas --execute --yes"), "Reversed 2 topics")
	wantOutput(t, reverse("", " --topics payments --execute --yes"), "Reversed 1 topic")
}

func TestReversalWhileTheSchemasAreMirrored(t *testing.T) {
	t.Parallel()
	source, backup, run := startSites(t)
	run("", linkDR+"--create --topics orders --source-bootstrap-server "+source.Addr)
	run("", linkDR+"--failover --topics orders --execute --yes")
	const line = linkDR + "--reverse --quiet-period 100ms --execute --yes --source-bootstrap-server "
	wantOutput(t, runOn(t, source)("", line+backup.Addr), "Reversed 1 topic")
	wantID(t, source, "b", 2)
}

func TestMirrorTakesTheSchemas(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	source, backup, run := startSites(t)
	out := run("", linkDR+"--create --topics orders,oders --source-bootstrap-server "+source.Addr)
	if !strings.Contains(out, "named oders") || !strings.Contains(out, "mirrors 2 topics") {
		t.Error(out)
	}
	rehearse := func(flags string) {
		run("", linkDR+"--failover --execute --yes"+flags)
		_, err := register(t, backup, "rehearsal")
		must(t, err)
	}
	rehearse("")
	run(wrongSchema, linkDR+"--rejoin --topics orders --execute")
	run("", linkDR+"--rejoin --topics .* --execute --yes")

	rehearse(" --topics _schemas")
	testnode.Until(t, testnode.Patience, "the doctor's finding", func() error {
		if out := testnode.Weir(t, "", "doctor", "-b", backup.Addr); !strings.Contains(out.Stdout, "_schemas exists") {
			return errors.New(out.Stdout)
		}
		return nil
	})
	run("", linkDR+"--rejoin --topics _schemas --execute --yes")

	// The rejoin has emptied the topic, which the registry's memory can hide. An empty one may be deleted.
	admin := backup.Admin(t)
	testnode.Until(t, testnode.Patience, "the mirrored schema", func() error {
		ends, err := admin.ListEndOffsets(t.Context(), topic)
		if err != nil {
			return err
		}
		if ends[topic][0].Offset <= 0 {
			return errors.New("the topic is empty")
		}
		return checkSchema(t, backup, 1, "a")
	})
	if res, _ := backup.Admin(t).DeleteTopic(t.Context(), topic); !strings.Contains(res.ErrMessage, "--pause") {
		t.Fatalf("got %+v", res)
	}
	run("", linkDR+"--pause")
	_, err := backup.Admin(t).DeleteTopic(t.Context(), topic)
	must(t, err)
}

func TestMirror(t *testing.T) {
	t.Parallel()
	source := start(t, testnode.New(t, testnode.Options{}))
	backup := start(t, testnode.New(t, testnode.Options{ClusterID: "YmFja3VwLWNsdXN0ZXItMQ"}))
	mirror := func(args ...string) {
		t.Helper()
		if out := testnode.Weir(t, "", append([]string{"mirror", "--bootstrap-server", backup.Addr, "--name", "dr"}, args...)...); out.Code != 0 {
			t.Fatalf("%+v", out)
		}
	}
	wantID(t, source, "a", 1)
	source.Restart(t) // its leader epochs are then ahead of the mirror's
	wantID(t, source, "b", 2)
	mirror("--create", "--source-bootstrap-server", source.Addr, "--topics", topic)
	testnode.Until(t, testnode.Patience, "the mirrored schema", func() error { return checkSchema(t, backup, 2, "b") })
	wantReadOnly(t, backup, "mirror")
	mirror("--promote", "--execute")
	wantID(t, backup, "c", 3)
	wantSetting(t, backup, "flush.messages", "1")
}

func TestMirrorFailoverSkipsLostIDs(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	source := start(t, testnode.New(t, testnode.Options{}))
	backup := start(t, testnode.New(t, testnode.Options{ClusterID: "YmFja3VwLWNsdXN0ZXItMQ"}))
	mirror := func(line string) {
		t.Helper()
		if out := testnode.Weir(t, "", strings.Fields("mirror --name dr -b "+backup.Addr+line)...); out.Code != 0 {
			t.Fatalf("%+v", out)
		}
	}
	wantID(t, source, "a", 1)
	mirror(" --create --topics _schemas --source-bootstrap-server " + source.Addr)
	testnode.Until(t, testnode.Patience, "the mirrored schema", func() error { return checkSchema(t, backup, 1, "a") })
	mirror(" --failover --execute")
	wantID(t, source, "lost", 2)
	id, err := register(t, backup, "b")
	must(t, err)
	wantError(t, checkSchema(t, backup, 2, ""), 40403, "")
	backup.Restart(t)
	wantID(t, backup, "c", id+1)
	mirror(" --rejoin --topics _schemas --execute --yes")
	testnode.Until(t, testnode.Patience, "the lost schema", func() error { return checkSchema(t, backup, 2, "lost") })
}

func wantOutput(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}
