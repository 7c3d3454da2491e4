package console

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const (
	teamPrefix  = "shop."
	avroTopic   = teamPrefix + "orders"
	textTopic   = teamPrefix + "checkout.payment_authorizations.europe_west.dead_letters.v2"
	teamGroup   = teamPrefix + "billing-reconciliation-service-production"
	orderSchema = `{"type":"record","name":"Order","fields":[` +
		`{"name":"item","type":"string"},{"name":"count","type":"int"}%s]}`
)

// team is a secured cluster with a Connect worker, and a console on a sub-path of nginx.
type team struct {
	*fixture
	worker   *connectWorker
	replicas []*process
	role     string // of the user who is signed in; it is also the group that has the ACLs
}

func TestTeamBehindNginx(t *testing.T) {
	chromium(t)
	python := serializersPython(t)
	f := startTeam(t)

	f.signInAs("developer")
	f.produceAvro(python)
	f.checkStreamsAndDownloads()
	f.registerSchema()
	f.checkRestartIsRefused()
	f.inspectAllPages("/records/produce", "/groups/group")
	f.click("Sign out")

	f.signInAs("operator")
	f.inspectAllPages("/connect/connector", "/brokers/broker", "/security/acl")
	f.open("/brokers/moves") // it has a link only while replicas move
	f.inspect("brokers-moves")
	f.restartFailedTask()

	f.open("/")
	f.waitLoaded()
	for _, replica := range f.replicas {
		replica.stop()
	}
	f.waitText("The console does not respond")
	f.waitNoText("Bad Gateway")
}

func startTeam(t *testing.T) *team {
	listener := "listener.name." + strings.ToLower(testnode.BrokerListener) + "."
	const module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
	cluster := startCluster(t, testnode.ClusterOptions{
		Members: registryNodes(t, 3), Security: &testnode.Security{},
		Props: map[string]string{
			listener + "sasl.enabled.mechanisms":      "PLAIN,OAUTHBEARER",
			listener + "oauthbearer.sasl.jaas.config": module + " required;",
			"weir.sasl.oauthbearer.groups.claim.name": "groups",
			listener + "oauthbearer.sasl.server.callback.handler.class": "org.apache.kafka.common.security." +
				"oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
		},
	})
	settings := cluster.Secured.ClientProperties(testnode.AdminUser)
	login := []string{"-b", bootstrap(cluster), "--command-config", settings}
	f := &team{worker: startConnect(t, cluster)}
	f.replicas = startBehindNginx(t, append(login, "--sign-in", "--connect", f.worker.url)...)
	f.fixture = &fixture{
		browser: newBrowser(t, f.replicas[0].url), cluster: cluster, admin: kadm.NewClient(cluster.Client(t)),
	}
	f.trustAnyCertificate()
	weir := func(line string) { f.output(testnode.Binary(t), append(strings.Fields(line), login...)...) }
	weir("acls --add --allow-principal Group:developer --operation All --resource-pattern-type prefixed" +
		" --topic " + teamPrefix + " --group " + teamPrefix)
	f.grantACLs(kadm.NewACLs().Allow("Group:operator").Operations(kadm.OpAll).
		Clusters().Topics("*").Groups("*").TransactionalIDs("*"))
	f.populate(names{
		topic: textTopic, record: "declined", group: teamGroup, client: "billing-7d9f8b6c5d-x2x4q",
		transaction: "payment-processor-0f8fad5b-d9cb-469f-a165-70867728950e", user: "billing-reconciliation",
	})
	f.createTopic(avroTopic, 1)
	file := filepath.Join(t.TempDir(), "order.avsc")
	f.check(os.WriteFile(file, fmt.Appendf(nil, orderSchema, ""), 0o600))
	weir("schema register " + avroTopic + "-value " + file)
	return f
}

// signInAs uses an unsigned token, because only tokens carry groups.
func (f *team) signInAs(role string) {
	f.role = role
	name := "a.very.long.name.for.the.test." + role + "@engineering.example.com"
	groups := []string{role, "platform-engineering-europe-west-on-call", "7c9e6679-7425-40de-944b-e07fc1f90ae7"}
	claims, err := json.Marshal(map[string]any{"sub": name, "groups": groups, "exp": time.Now().Add(time.Hour).Unix()})
	f.check(err)
	encode := base64.RawURLEncoding.EncodeToString
	f.open("/")
	f.inspect("sign-in")
	f.fill("mechanism", "OAUTHBEARER")
	f.fill("secret", encode([]byte(`{"alg":"none"}`))+"."+encode(claims)+".")
	f.click("Sign in")
	f.waitText(append(groups, name)...)
}

func (f *team) produceAvro(python string) {
	const order = `{"item":"tea","count":3}`
	f.click("Topics")
	f.click(avroTopic)
	f.click("Records")
	f.clickOn(`a[href*="/records/produce"]`)
	f.fill("value", `{"item":"tea","count":"three"}`)
	f.click("Preview")
	f.waitText("Cannot encode")
	f.inspect("avro-refused")
	f.fill("value", order)
	f.click("Preview")
	f.inspect("avro-preview")
	f.confirm("")
	f.waitText("at offset 0.")
	f.inspect("avro-result")

	authority := filepath.Join(f.t.TempDir(), "ca.pem")
	f.check(os.WriteFile(authority, f.cluster.Secured.CA.ChainPEM(), 0o600))
	got := f.output(python, "testdata/schemas/consume.py", bootstrap(f.cluster),
		"https://"+f.cluster.Node(1).RegistryAddr(), authority,
		testnode.AdminUser, testnode.Password(testnode.AdminUser), avroTopic)
	if got != order+"\n" {
		f.t.Errorf("the deserializer read %q, want %s", got, order)
	}
}

func (f *team) checkStreamsAndDownloads() {
	const value = `<a href="/topics">`
	f.open("/records/follow?topic=" + textTopic)
	f.waitText("Following.")
	f.writeRecords(&kgo.Record{Topic: textTopic, Value: []byte(value)})
	f.waitText(value)
	f.clickOn(".record-more > summary")
	f.waitFor(".record-more .pre")
	f.inspect("followed-record")
	f.clickOn(`#rows a[href*="/records/record"]`)
	const download = `fetch(document.querySelector('a[href*="/download"][href*="part=value"]').href)
		.then(r => r.text())`
	if got := eval[string](f.browser, download); got != value {
		f.t.Errorf("downloaded %q, want %q", got, value)
	}
	f.open("/records/search?topic=" + avroTopic)
	f.fill("q", "tea")
	f.clickOn(".toolbar button")
	f.waitText("Export 1 record")
	f.inspect("search-results")
}

func (f *team) registerSchema() {
	f.click("Schemas")
	f.click(avroTopic + "-value")
	f.click("New version")
	f.fill("schema", fmt.Sprintf(orderSchema, `,{"name":"note","type":"string","default":""}`))
	f.click("Check")
	f.waitFor(".schema-diff ins")
	f.inspect("schema-checked")
	f.click("Register")
	f.inspect("schema-preview")
	f.confirm("")
	f.waitFor(".confirm .notice.tone-good")
}

func (f *team) checkRestartIsRefused() {
	f.worker.repair() // from now on, a restart would succeed
	if f.count(`a[href*="/connect"]`) > 0 {
		f.t.Error("the developer is offered Connect")
	}
	f.open("/connect/connector?name=" + failingSink)
	f.waitText("needs the right")
	f.waitNoText(sinkFailure)
	f.inspect("connect-refused")
	restart := f.subPath + "/connect/change?action=restart-task&task=0&name=" + failingSink
	status, err := call[int](f.browser, `async url => (await fetch(url, {method: "POST"})).status`, restart)
	if err != nil || status != http.StatusForbidden {
		f.t.Errorf("the developer's restart: status %d, error %v", status, err)
	}
}

func (f *team) restartFailedTask() {
	f.click("Connect")
	f.waitText("1 failed")
	f.click(failingSink)
	f.waitText(sinkFailure)
	f.inspect("failed-task")
	f.click("Restart task")
	f.inspect("restart-preview")
	f.confirm("")
	f.click("Continue")
	f.worker.awaitTask(failingSink, "RUNNING")
	f.waitNoText(sinkFailure)
	f.waitFor(`a[href$="/topics/topic?name=` + connectTopic + `"]`)
}

// inspectAllPages inspects one page of each kind that the user can reach. They must include the wanted paths.
func (f *team) inspectAllPages(wanted ...string) {
	seen := map[string]bool{}
	f.crawl(func(address string) {
		path, _, _ := strings.Cut(address, "?")
		seen[path] = true
		if f.count(".state[role=alert]") > 0 {
			f.t.Errorf("the %s is led to an error at %s:\n%s", f.role, address, f.text())
		}
		words := strings.FieldsFunc(f.pageKind(address), func(r rune) bool { return !unicode.IsLetter(r) })
		f.inspect(cmp.Or(strings.Join(words, "-"), "overview"))
	})
	for _, path := range wanted {
		if !seen[path] {
			f.t.Errorf("no link leads the %s to %s", f.role, path)
		}
	}
}

// inspect checks that the page's addresses are below the sub-path, and that nothing is cut off at any width.
// With WEIR_SCREENSHOTS it also saves ROLE-WIDTH-PAGE.png.
func (f *team) inspect(page string) {
	f.t.Helper()
	f.waitLoaded()
	outside, err := call[[]string](f.browser, `subPath => [...document.querySelectorAll("*")]
		.flatMap(e => [...e.attributes])
		.filter(a => a.name !== "value" && a.value.startsWith("/") && !a.value.startsWith(subPath + "/"))
		.map(a => a.name + "=" + a.value)`, f.subPath)
	f.check(err)
	if len(outside) > 0 {
		f.t.Errorf("%s has addresses outside the sub-path: %q", page, outside)
	}
	findClipped, err := os.ReadFile("testdata/clipped.js")
	f.check(err)
	for _, width := range []int64{phoneWidth, 1024, 1360} {
		f.resize(width)
		name := fmt.Sprintf("%s-%d-%s", f.role, width, page)
		problems, err := call[[]string](f.browser, string(findClipped))
		f.check(err)
		for _, problem := range problems {
			f.t.Errorf("%s: %s", name, problem)
		}
		if folder := os.Getenv("WEIR_SCREENSHOTS"); folder != "" {
			f.saveImage(folder, name)
		}
	}
}
