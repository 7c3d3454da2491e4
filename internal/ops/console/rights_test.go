package console

import (
	"errors"
	"html"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"weir/internal/common/base/meaning"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

// team is a secured cluster on which alice owns the prefix "billing.", and may only describe the prefix "shared.".
type team struct {
	t      *testing.T
	client *client.Client // the administrator's
	admin  *kadm.Client
	server *Server
}

func newTeam(t *testing.T, bootstrap string) *team {
	login := plain.Auth{User: "admin", Pass: "admin-pw"}.AsMechanism()
	props := client.Properties{"security.protocol": "SASL_PLAINTEXT"}
	c, err := client.Open(client.Options{Bootstrap: bootstrap, Login: login}, props)
	check(t, err)
	t.Cleanup(c.Close)
	tm := &team{t: t, client: c, admin: kadm.NewClient(client.Library(c))}
	tm.grant(onPrefix("billing.").Operations(kadm.OpAll))
	tm.grant(onPrefix("shared.").Operations(kadm.OpDescribe))
	for _, name := range []string{"billing.a", "shared.a", "secret.a"} {
		_, err := tm.admin.CreateTopic(t.Context(), 1, 1, nil, name)
		check(t, err)
		check(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: name, Value: []byte("first-record")}).FirstErr())
		var offsets kadm.Offsets
		offsets.AddOffset(name, 0, 0, -1)
		check(t, tm.admin.CommitAllOffsets(t.Context(), name, offsets))
	}
	tm.server, _ = startServer(t, Options{}, bootstrap, "security.protocol=SASL_PLAINTEXT")
	return tm
}

func onPrefix(prefix string) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(prefix).Groups(prefix).ResourcePatternType(kadm.ACLPatternPrefixed)
}

func onCluster(operation kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Operations(operation)
}

func (tm *team) grant(acls *kadm.ACLBuilder) {
	results, err := tm.admin.CreateACLs(tm.t.Context(), acls.Allow("User:alice").AllowHosts("*"))
	for _, result := range results {
		err = errors.Join(err, result.Err)
	}
	check(tm.t, err)
}

func (tm *team) signIn(user string) *visitor {
	v := newVisitor(tm.t, tm.server)
	v.signIn(plainMechanism, user, user+"-pw").want(http.StatusSeeOther)
	return v
}

// newIdentity returns one of alice's.
func (tm *team) newIdentity() *web.Identity {
	id := web.NewIdentity(web.Access{
		Bootstrap: tm.client.Seeds()[0], Properties: tm.client.Props,
		Login: plain.Auth{User: "alice", Pass: "alice-pw"}.AsMechanism(),
	}, slog.New(slog.DiscardHandler))
	tm.t.Cleanup(id.Close)
	return id
}

// wantDenials checks the report from which the doctor learns of denied requests.
func (tm *team) wantDenials(want bool) {
	tm.t.Helper()
	req := client.ConfigsRequest([]string{meaning.ReportNotices}, client.BrokerResource(1))
	resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](tm.t.Context(), tm.client, "describeConfigs", 1, req)
	check(tm.t, err)
	notices := client.ValuesOf(resp.Resources[0])[meaning.ReportNotices]
	if strings.Contains(notices, "User:alice") != want {
		tm.t.Errorf("want denials: %t, but the broker reports %s", want, notices)
	}
}

// crawl follows links and regions from the overview. It returns one body for each path and topic or group.
func (v *visitor) crawl() map[string]string {
	links := regexp.MustCompile(`(?:href|data-[a-z]+)="(/[^"#]*)`)
	bodies := map[string]string{}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		u, err := url.Parse(queue[0])
		check(v.t, err)
		query := u.Query()
		key := strings.TrimSpace(u.Path + " " + query.Get("name") + query.Get("topic") + query.Get("id"))
		if _, seen := bodies[key]; seen || u.Path == "/records/follow/events" { // that stream never ends
			continue
		}
		bodies[key] = v.send(queue[0], nil).body
		for _, link := range links.FindAllStringSubmatch(bodies[key], -1) {
			queue = append(queue, html.UnescapeString(link[1]))
		}
	}
	return bodies
}

func wantTexts(t *testing.T, page, body string, want bool, texts ...string) {
	t.Helper()
	if body == "" {
		t.Errorf("no link leads to %s", page)
	}
	for _, text := range texts {
		if strings.Contains(body, text) != want {
			t.Errorf("%s: want %q to be shown: %t", page, text, want)
		}
	}
}

func checkDeveloperPages(t *testing.T, tm *team) {
	alice := tm.signIn("alice")
	alice.await("/", "Some checks were skipped")
	own, all := alice.crawl(), tm.signIn("admin").crawl()
	for page, texts := range map[string][]string{
		"/":                       {`href="/security"`, `href="/mirrors"`, "Metadata quorum"},
		"/brokers":                {">Rebalance<", ">Decommission<", ">Replica moves<"},
		"/brokers/broker 1":       {">Drain<", ">Decommission<", ">Configuration<", "Safe to stop?", ">Disks<"},
		"/topics":                 {"secret.a", "/records?topic=shared.a"},
		"/topics/topic billing.a": {">Change replication<", ">Move<"},
		"/topics/topic shared.a":  {">Produce<", ">Add partitions<", ">Empty<", ">Delete<", ">Configuration<"},
		"/groups/group shared.a":  {">Reset offsets<", ">Delete<"},
	} {
		wantTexts(t, page, own[page], false, texts...)
		wantTexts(t, page, all[page], true, texts...)
	}
	for page, texts := range map[string][]string{
		"/topics":                     {">Create topic<"},
		"/topics/topic billing.a":     {">Produce<", ">Add partitions<", ">Empty<", ">Delete<"},
		"/topics/config billing.a":    {">Edit<"},
		"/topics/diagnosis billing.a": {"No problem found"},
		"/records billing.a":          {"first-record"},
		"/groups/group billing.a":     {">Reset offsets<", ">Delete<"},
		"/transactions/hanging":       {"No hanging transactions"},
	} {
		wantTexts(t, page, own[page], true, texts...)
	}
	for page, body := range own {
		if strings.Contains(body, "needs the right") || strings.Contains(body, "worst: risk") {
			t.Errorf("%s looks like a fault: %s", page, body)
		}
	}
	for _, typed := range []string{
		"/security", "/security/users", "/security/quotas", "/mirrors/links", "/brokers/config?id=1", "/brokers/moves",
		"/brokers/safe-to-stop?id=1", "/records?topic=shared.a", "/topics/config?name=shared.a",
	} {
		wantTexts(t, typed, alice.send(typed, nil).body, true, "needs the right")
	}
	alice.send("/brokers/drain?id=1", url.Values{}).want(http.StatusForbidden, "needs the right")
	preview := alice.send("/topics/create", url.Values{"name": {"billing.b"}}).want(http.StatusSeeOther)
	change := preview.header.Get("Location")
	alice.send(change, url.Values{}).want(http.StatusSeeOther)
	alice.send(change, nil).want(http.StatusOK, "was created")
}

func TestDeveloperCausesNoDenials(t *testing.T) {
	t.Parallel()
	tm := newTeam(t, startSecured(t).Bootstrap())
	checkDeveloperPages(t, tm)

	// The overview starts its full examination only after some seconds.
	c, err := tm.newIdentity().Open()
	check(t, err)
	defer c.Close()
	examined, err := doctor.Collect(t.Context(), c, doctor.Options{})
	check(t, err)
	if len(examined.Unread) > 0 || len(examined.Denied) == 0 {
		t.Errorf("unread: %q, denied: %q", examined.Unread, examined.Denied)
	}
	tm.wantDenials(false)

	// An attempt to change something must still reach the audit log.
	tm.signIn("alice").send("/topics/create", url.Values{"name": {"secret.b"}}).want(http.StatusForbidden)
	tm.wantDenials(true)
}

func TestRightsChangeDuringSession(t *testing.T) {
	t.Parallel()
	tm := newTeam(t, startSecured(t).Bootstrap())
	alice := tm.signIn("alice")
	alice.await("/records?topic=shared.a", "READ on topic shared.a")
	tm.grant(onPrefix("shared.").Operations(kadm.OpRead))
	alice.await("/records?topic=shared.a", "first-record")

	// Without DESCRIBE, this right is missing from the cluster's authorized operations.
	tm.grant(onCluster(kadm.OpAlterConfigs))
	alice.await("/brokers/config?id=1", ">Edit<")
	alice.send("/security", nil).want(http.StatusOK, ">Add quota<")
	wantTexts(t, "/brokers", alice.send("/brokers", nil).body, false, ">Rebalance<")

	describe := onCluster(kadm.OpDescribe)
	tm.grant(describe)
	alice.await("/", "Active controller")
	wantTexts(t, "/security", alice.send("/security", nil).want(http.StatusOK, "billing.").body, false, ">Add ACL<")
	tm.wantDenials(false)

	_, err := tm.admin.DeleteACLs(t.Context(), describe)
	check(t, err)
	pollUntil(t, "the tab is gone", func() bool {
		return !strings.Contains(alice.send("/security/quotas", nil).want(http.StatusOK, "No quotas").body, ">ACLs<")
	})
}

func TestTopicRightsWithoutLoadingTheTopic(t *testing.T) {
	t.Parallel()
	tm := newTeam(t, startSecured(t).Bootstrap())
	r := &web.Request{Ctx: t.Context(), Identity: tm.newIdentity()}
	check(t, r.Enforce(web.OnTopic(kmsg.ACLOperationWrite, "billing.a")))
	for _, topic := range []string{"shared.a", "secret.a", "billing.missing"} {
		if err := r.Enforce(web.OnTopic(kmsg.ACLOperationWrite, topic)); !web.IsDenied(err) {
			t.Errorf("%s: %v", topic, err)
		}
	}
	check(t, r.Check(web.OnTopic(kmsg.ACLOperationWrite, "billing.missing")))
	tm.grant(onPrefix("shared.").Operations(kadm.OpWrite))
	pollUntil(t, "the grant counts", func() bool { return r.May(web.OnTopic(kmsg.ACLOperationWrite, "shared.a")) })
	tm.wantDenials(false)
}

func TestDeniedGroupIsNotAskedForAgain(t *testing.T) {
	t.Parallel()
	tm := newTeam(t, startSecured(t).Bootstrap())
	tm.grant(onCluster(kadm.OpDescribe))
	alice := tm.signIn("alice")
	alice.await("/groups/group?id=secret.a", "DESCRIBE on group secret.a")
	c, err := tm.newIdentity().Open()
	check(t, err)
	defer c.Close()
	listed, err := group.ListAvailable(t.Context(), c)
	check(t, err)
	wantOneDenied := func() {
		t.Helper()
		all := group.Survey(t.Context(), c, listed, time.Minute)
		check(t, errors.Join(all["billing.a"].MembersErr, all["billing.a"].OffsetsErr))
		if s := all["secret.a"]; !web.IsDenied(s.MembersErr) || !web.IsDenied(s.OffsetsErr) {
			t.Errorf("the forbidden group is %+v", s)
		}
	}
	wantOneDenied()

	tm.grant(onPrefix("secret.").Operations(kadm.OpRead))
	alice.await("/groups/group?id=secret.a", ">Reset offsets<") // its own page always asks
	wantOneDenied()                                             // a request would succeed by now
}

func TestOffersForUnusualRights(t *testing.T) {
	t.Parallel()
	tm := newTeam(t, startSecured(t).Bootstrap())
	tm.grant(onPrefix("shared.").Operations(kadm.OpWrite))
	tm.grant(onCluster(kadm.OpDescribe))
	alice := tm.signIn("alice")
	alice.await("/security", "billing.")
	const topic = "/topics/topic?name=shared.a"
	wantTexts(t, topic, alice.send(topic, nil).want(http.StatusOK, ">Produce<").body, false, ">Delete<")
	tm.grant(onCluster(kadm.OpDelete))
	alice.await(topic, ">Delete<")

	preview := alice.send("/records/produce", url.Values{"topic": {"shared.a"}}).want(http.StatusSeeOther)
	change := preview.header.Get("Location")
	alice.send(change, url.Values{}).want(http.StatusSeeOther)
	wantTexts(t, change, alice.send(change, nil).want(http.StatusOK, "was written").body, false, `href="/records`)
}

func pollUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !done(); time.Sleep(50 * time.Millisecond) { // no event to await
		if time.Now().After(end) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func TestOverviewShowsGroupsOfToken(t *testing.T) {
	t.Parallel()
	cluster := startSecured(t, weirtest.Setting("weir.sasl.oauthbearer.groups.claim.name", "teams"))
	s, _ := startServer(t, Options{}, cluster.Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	alice := newVisitor(t, s)
	alice.signIn(oauthBearer, "", unsignedToken("alice")).want(http.StatusSeeOther)
	alice.await("/", "Your groups: &lt;ops&gt;, billing")
}
