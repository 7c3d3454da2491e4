package subjects

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/registrytest"
	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startConsole serves a registry that allows everything, so only the console can refuse.
func startConsole(t *testing.T, cluster *weirtest.Cluster, settings Registry) *pagetest.Console {
	registry, err := sr.NewClient(sr.URLs(registrytest.Start(t)))
	check(t, err)
	settings.Open = func(*web.Request) (*sr.Client, error) { return registry, nil }
	return pagetest.New(t, cluster.Bootstrap(), func(r *web.Router) { Register(r, settings) })
}

func order(fields ...string) string {
	return `{"name":"Order","type":"record","fields":[` + strings.Join(fields, ",\n") + "]}"
}

func TestCheckAndRegister(t *testing.T) {
	c := startConsole(t, weirtest.Start(t), Registry{})
	register := func(checked string) {
		t.Helper()
		c.Expect(c.Confirm(c.Submit(checked, registerPath), ""), "was registered")
	}
	const status = `{"type":"Status","name":"status"}`
	for subject, text := range map[string]string{
		"status": `{"type":"enum","name":"Status","symbols":["NEW"]}`,
		"proto":  "syntax = \"proto3\";\n// A comment.\nmessage M {\n  int32 a = 1;\n}\n",
		"json":   `{"type":"object","description":"\u202e"}`,
	} {
		register(c.Submit(c.Get(checkPath), checkPath, "subject", subject, "schema", textfile.BOM+text))
		c.Expect(c.Submit(c.Get(checkPath+"?subject="+subject), checkPath), "already version 1")
	}
	register(c.Post(checkPath, "subject", "o", "schema", order(status), "references", "Status=status:1\r\n\r\n"))

	form := c.Get(checkPath + "?subject=o")
	incompatible := order(status, `{"name":"count","type":"int"}`)
	refused := c.Submit(form, checkPath, "schema", incompatible)
	c.Expect(refused, "not compatible with o", "cannot read data of version 1: Order.count", "<ins>", `"int"}]}</text`)
	c.ExpectNone(refused, registerPath, "<del>")
	c.Expect(c.Post(registerPath, "subject", "o", "schema", incompatible, "references", "Status=status:1"),
		"not compatible with o", "Order.count")

	passed := c.Submit(refused, checkPath, "schema", order(status, `{"name":"count","type":"int","default":0}`))
	outdated := c.Submit(c.Submit(form, checkPath, "schema", order()), registerPath)
	c.Expect(outdated, "<del>", "weir schema register", "--type avro --reference Status=status:1 -- o /dev/stdin")
	c.Expect(c.Get(subjectPath+"?name=o"), "1 version", "New version")
	c.ExpectNone(passed, "that you began with")
	register(passed)
	c.Expect(c.Submit(form, checkPath, "schema", order()), "not the one that you began with")
	c.Expect(c.Confirm(outdated, ""), "has changed since the preview")
	c.Expect(c.Get(subjectPath+"?name=o"), "2 versions", "name=status&version=1")
}

func TestInvalidInputIsExplainedAndKept(t *testing.T) {
	c := startConsole(t, weirtest.Start(t), Registry{})
	for text, want := range map[string]string{
		"{\n“type”: 1}": "line 2", `"int"`: "Choose the format",
		order("7"): "read as AVRO", "// A comment.\n{}": "read as PROTOBUF", " ": "Enter a schema",
	} {
		c.Expect(c.Post(checkPath, "subject", "o", "schema", text), want, text+"</textarea>")
	}
	c.Expect(c.Post(checkPath, "subject", "o", "schema", order(), "references", "status"), "is not of the form")
	c.Expect(c.Post(checkPath, "subject", "..", "schema", order()), "Enter a subject")
}

func TestRegistrationNeedsTheViewersRights(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("own", 1), weirtest.Topic("read", 1), weirtest.Topic("listed", 1),
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true"))
	post := func(c *pagetest.Console, path, subject string) string {
		return c.Post(path, "subject", subject, "schema", order())
	}
	writable := Registry{Shared: true, Writable: true}
	admin := startConsole(t, cluster, writable)
	admin.Expect(admin.Confirm(post(admin, registerPath, "no-topic"), ""), "was registered")

	allow := func() *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:ANONYMOUS").ResourcePatternType(kadm.ACLPatternLiteral)
	}
	for _, acl := range []*kadm.ACLBuilder{
		allow().Topics("read").Operations(kadm.OpRead),
		allow().Topics("listed").Operations(kadm.OpDescribe),
		allow().Clusters().Operations(kadm.OpClusterAction, kadm.OpDescribe),
	} {
		results, err := kadm.NewClient(client.Library(admin.Client)).CreateACLs(t.Context(), acl)
		check(t, err)
		check(t, results[0].Err)
	}
	for end := time.Now().Add(time.Minute); admin.Client.HasClusterRight(t.Context(), kmsg.ACLOperationAlter); {
		if time.Now().After(end) {
			t.Fatal("the broker has not applied the ACLs")
		}
		time.Sleep(10 * time.Millisecond) // the broker applies ACLs a little later
	}
	developer := startConsole(t, cluster, writable)
	developer.Expect(post(developer, registerPath, "no-topic"), "or ALTER on the cluster")
	for _, settings := range []Registry{{}, writable} {
		c := startConsole(t, cluster, settings)
		c.Expect(c.Confirm(post(c, registerPath, "own-value"), ""), "was registered")
		c.Expect(post(c, registerPath, ":.context:read-key"), "needs the right WRITE on topic read")
		checked := post(c, checkPath, "read-value")
		c.Expect(checked, "The schema is valid", "needs the right WRITE on topic read")
		c.ExpectNone(checked, registerPath)
	}
	c := startConsole(t, cluster, Registry{})
	c.Expect(post(c, checkPath, "listed-value"), "READ on topic listed")
	c.Expect(c.Get(subjectPath+"?name=listed-value"), "READ on topic listed")
	c.Expect(c.Confirm(post(c, registerPath, "no-topic"), ""), "was registered")
}

func TestRegistryThatChecksNoNewSubject(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error_code":40401,"message":"Subject not found."}`, http.StatusNotFound)
	}))
	defer server.Close()
	registry, err := sr.NewClient(sr.URLs(server.URL))
	check(t, err)
	for text, passes := range map[string]bool{order(): true, order("7"): false} {
		d := &draft{subject: "new", schema: sr.Schema{Schema: text}}
		check(t, d.compare(t.Context(), registry))
		if d.verdict.Is != passes {
			t.Errorf("%s gives %+v", text, d.verdict)
		}
	}
}
