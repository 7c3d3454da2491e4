package console

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func brokerIs(id int32, state string) string {
	return fmt.Sprintf(`#broker-%d[data-state=%q]`, id, state)
}

// waitLeadersOff waits until the map shows a working leader in every row, none of them on the broker.
func (b *browser) waitLeadersOff(id int32) {
	b.t.Helper()
	b.until(fmt.Sprintf("leaders other than %d", id), `id => {
		const rows = [...document.querySelectorAll("#map tbody tr")];
		return rows.length > 0 && rows.every(row => row.dataset.leader != id && row.querySelector(".leader"));
	}`, id)
}

// The console knows only the node that is killed. Sessions last for minutes, so no timeout can be what shows the failure.
func TestOverviewShowsKilledLeader(t *testing.T) {
	cluster := startCluster(t, testnode.ClusterOptions{Props: map[string]string{"broker.session.timeout.ms": "600000"}})
	victim := cluster.Node(1)
	console := startProcess(t, "console", "--listen", "127.0.0.1:0", "--bootstrap-server", victim.Addr)
	f := &fixture{browser: newBrowser(t, console.url), cluster: cluster, admin: kadm.NewClient(cluster.Client(t)), console: console}
	f.open("/")
	f.waitText("No partitions", "3 of 3", "No changes seen")
	f.screenshot("overview-empty")
	f.createTopic("orders", 12)
	f.waitFor(`#map tr[data-leader="1"] .leader`)
	f.waitText("All replicas in sync", "weir doctor at", "high watermark")

	killed := time.Now()
	victim.Kill(t)
	f.waitFor(brokerIs(1, "down"))
	f.waitLeadersOff(1)
	testnode.CheckDuration(t, "from a kill to the new leaders on the page", time.Since(killed), 2*time.Second)
	f.waitText("2 of 3", "Leader moved from 1 to", "Broker 1 left the ISR", "Broker 1 is down")
	if got := f.count("#map .offline.mark"); got != 12 {
		t.Errorf("%d offline replicas, want 12", got)
	}
	f.until("a finding about the broker", `() => document.querySelector("#findings").innerText.includes("broker 1 is down")`)
	f.screenshot("overview-killed")

	victim.Start(t)
	f.waitText("All replicas in sync", "Broker 1 joined the ISR")
	f.clickOn("#map-orders-3 a")
	if got := f.location(); got != "/topics/partition?name=orders&partition=3" {
		t.Errorf("the map leads to %s", got)
	}
	f.waitText("High watermark")
}

func TestOverviewWithFrozenBroker(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.createTopic("orders", 6)
	f.open("/")
	f.waitText("All replicas in sync")
	for _, id := range []int32{1, 2} { // one of them is likely to be the one that the console reads from
		f.cluster.Node(id).Pause(t)
		frozen := time.Now()
		f.waitFor(brokerIs(id, "silent") + "," + brokerIs(id, "down"))
		testnode.CheckDuration(t, "from a freeze to the page", time.Since(frozen), 3*time.Second)
		f.waitLeadersOff(id)
		f.open("/")
		f.waitText("2 of 3")
		f.cluster.Node(id).Signal(t, syscall.SIGCONT)
		f.waitText("All replicas in sync")
	}

	f.cluster.Node(1).Pause(t)
	f.cluster.Node(2).Pause(t)
	f.waitText("No active controller responds", "1 of 3")
	f.screenshot("overview-no-quorum")
	f.cluster.Node(3).Pause(t)
	f.waitText("No broker responds")
	for _, n := range f.cluster.Nodes {
		n.Signal(t, syscall.SIGCONT)
	}
	f.waitText("All replicas in sync")
}

func TestOverviewKeyboardAndThemes(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.createTopic("orders", 30)
	f.createTopic("payments", 2)
	f.setScheme("light")
	f.open("/")
	f.waitText("1–12 of 32")
	focusIs := func(selector string) {
		t.Helper()
		f.until("the focus on "+selector, `s => document.activeElement.matches(s)`, selector)
	}

	f.press(kb.Tab)
	focusIs(".skip")
	f.press("jjjk")
	focusIs("#map-orders-1 a")
	eval[bool](f.browser, `!getSelection().selectAllChildren(document.querySelector(".page-title code"))`)
	f.createTopic("zebras", 1)
	f.waitText("1–12 of 33")
	if !eval[bool](f.browser, `document.activeElement.matches("#map-orders-1 a") && String(getSelection()).length === 22`) {
		t.Error("a refresh lost the focus or the selection")
	}

	f.press("]")
	f.waitText("13–24 of 33")
	eval[bool](f.browser, "!history.back()")
	f.waitText("1–12 of 33")
	f.press("/")
	focusIs("input[type=search]")
	f.fill("q", "payments")
	f.waitFor("#map-payments-0")
	focusIs("input[type=search]")
	if got := f.location(); got != "/?q=payments" || f.count("#map tbody tr") != 2 {
		t.Errorf("the filter shows %d rows at %s", f.count("#map tbody tr"), got)
	}
	f.fill("q", markup)
	f.waitText("No partitions match the filter")

	f.press(kb.Escape + "?")
	f.waitText("Keyboard shortcuts")
	f.screenshot("shortcuts")
	f.press(kb.Escape)
	f.waitNoText("Keyboard shortcuts")

	_, err := chromedp.Call(f.ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"})
	f.check(err)
	const timesAreIn = `(zone, minutes) => document.querySelector("[data-zone]").textContent === zone &&
		[...document.querySelectorAll("time[data-format=clock]")].map(e => e.textContent).join() ===
		[...document.querySelectorAll("time[data-format=clock]")].map(
			e => new Date(Date.parse(e.dateTime) + minutes * 60000).toISOString().slice(11, 19)).join()`
	f.press("z")
	f.until("local times", timesAreIn, "local", 330)
	f.open("/")
	f.waitFor("#findings time") // arrives with a refresh
	f.until("local times on the next page", timesAreIn, "local", 330)
	f.clickOn("[data-zone-toggle]")
	f.until("times in UTC", timesAreIn, "UTC", 0)

	const background = "getComputedStyle(document.body).backgroundColor"
	light := eval[string](f.browser, background)
	f.setScheme("dark")
	dark := eval[string](f.browser, background)
	f.setScheme("light")
	f.press("tgb")
	f.until("the page of brokers", `() => location.pathname === "/brokers" && document.readyState === "complete"`)
	if got := eval[string](f.browser, background); got != dark || dark == light {
		t.Errorf("the chosen theme has the background %s; dark is %s and light %s", got, dark, light)
	}
}

func TestOverviewPausesAndReportsConnection(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Security: &testnode.Security{Mechanisms: []string{"PLAIN"}, Users: []string{"alice"}}})
	f.createTopic("secret", 1)
	f.open("/")
	f.signIn("alice")
	f.waitText("No partitions", "No problems found", "Some checks were skipped")
	f.screenshot("overview-denied")

	// The script's timers and requests are observed from inside the page.
	requests := eval[int](f.browser, `(async () => {
		const sleep = ms => new Promise(resolve => setTimeout(resolve, ms)), realFetch = fetch;
		let requests = 0;
		Object.defineProperty(document, "hidden", {value: true, configurable: true});
		window.fetch = () => (requests++, Promise.reject(new TypeError("offline")));
		await sleep(1500);
		const whileHidden = requests;
		delete document.hidden;
		document.dispatchEvent(new Event("visibilitychange"));
		window.reconnect = () => window.fetch = realFetch;
		return whileHidden;
	})()`)
	if requests != 0 {
		t.Errorf("a hidden page made %d requests", requests)
	}
	f.waitText("The console does not respond")
	eval[bool](f.browser, "!reconnect()")
	f.waitNoText("The console does not respond")

	eval[bool](f.browser, `fetch("/sign-out", {method: "POST"}).then(r => r.ok)`)
	f.waitText("Use your Kafka credentials")
}

func TestOverviewControlsTheDemo(t *testing.T) {
	chromium(t)
	demo := startProcess(t, "demo", "--console-listen", "127.0.0.1:0")
	b := newBrowser(t, demo.url)
	b.do(chromedp.Navigate(demo.url)) // with its token
	b.waitText("All replicas in sync")
	b.waitFor("#map tr[data-flowing]")
	b.until("samples in both charts", `() => [...document.querySelectorAll(".chart-line")].filter(l => l.getTotalLength() > 50).length === 2`)
	b.screenshot("demo-healthy")

	b.click("Kill node 2")
	b.waitFor(brokerIs(2, "down"))
	b.waitLeadersOff(2)
	b.waitFor("#findings summary")
	b.screenshot("demo-killed")
	b.click("Restart node 2")
	b.waitText("All replicas in sync")

	b.click("Freeze node 3")
	b.waitFor(brokerIs(3, "down"))
	b.click("Thaw node 3")
	b.waitText("All replicas in sync", "Broker 3 joined the ISR")
}

func TestSlowNodeOfTheDemoIsDrained(t *testing.T) {
	chromium(t)
	demo := startProcess(t, "demo", "--console-listen", "127.0.0.1:0")
	b := newBrowser(t, demo.url)
	b.do(chromedp.Navigate(demo.url)) // with its token
	b.waitText("All replicas in sync")

	b.click("Slow node 2")
	b.waitFor(brokerIs(2, "slow"))
	b.waitText("Broker 2 is slow", "2 leaders find it slow", "The likely cause is its processor", "weir drain")
	b.screenshot("demo-slow")
	b.click("Drain")
	b.waitText("Drain broker 2", "one copy fewer")
	b.screenshot("demo-drain-preview")
	b.fill("confirm", "2")
	b.click("Drain")
	b.waitText("Broker 2 is drained")

	b.open("/")
	b.waitLeadersOff(2)
	b.waitFor("#map .spared.mark")
	b.waitText("1 drained broker", "weir doctor at")
	b.screenshot("demo-drained")
	b.open("/brokers/broker?id=2")
	b.waitText("because it is drained")
	b.screenshot("demo-drained-broker")

	b.open("/")
	b.click("Heal node 2")
	b.waitNoText("still slow")
	b.click("Return to service")
	b.waitText("Return broker 2 to service")
	b.click("Return to service")
	b.waitText("Broker 2 is no longer drained")
	b.open("/")
	b.waitText("All replicas in sync")
}

func TestOverviewOfApacheKafka(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Members: []testnode.Member{{System: testnode.Apache}}})
	if _, err := f.admin.CreateTopic(t.Context(), 3, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	f.open("/")
	f.waitText("All replicas in sync", "Active controller: 1", "weir doctor at")
	producer := f.cluster.Client(t)
	testnode.Until(t, testnode.Patience, "throughput in both charts", func() error {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("v")}).FirstErr(); err != nil {
			return err
		}
		if !eval[bool](f.browser, `[...document.querySelectorAll(".chart strong")].filter(v => parseFloat(v.innerText) > 0).length === 2`) {
			return errors.New("not yet")
		}
		return nil
	})
	f.screenshot("overview-kafka")
	f.cluster.Node(1).Kill(t)
	f.waitText("No broker responds", "leader silent")
	f.screenshot("overview-unreachable")
}
