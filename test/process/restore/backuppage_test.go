package restore

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/addon/backup"
	"weir/test/harness/testnode"
)

// backupPage holds the commands of backup.md.
type backupPage struct {
	backUp, bringBack, rename, saveNewer, keepBoth, cut, rebuild, rebuildUntiered, addTiered, finish string
}

func readBackupPage(t *testing.T) (p backupPage) {
	readBlocks(t, "backup.md", "", &p.backUp, &p.bringBack, &p.rename, &p.saveNewer, &p.keepBoth, &p.cut,
		&p.rebuild, &p.rebuildUntiered, &p.addTiered, &p.finish)
	unpackaged := strings.NewReplacer("sudo -u weir ", "", "/etc/weir/", "")
	p.rebuild = unpackaged.Replace(p.rebuild)
	p.rebuildUntiered = unpackaged.Replace(p.rebuildUntiered)
	return p
}

func TestBackupPageKeepsNewerRecordsCutsAndRebuildsATier(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	page := readBackupPage(t)
	newNode := func(clusterID string) *testnode.Node {
		props := withStore(liveProps())
		props[storeKey] = "file://" + testnode.TempDir(t)
		return testnode.New(t, testnode.Options{Props: props, ClusterID: clusterID})
	}
	live := newNode(testnode.ClusterID)
	live.Start(t)
	sh := startShell(t)
	sh.run("POINT=1 URL=backup SERVERS=" + live.Addr)
	sh.run(`weir topic create orders -b $SERVERS; seq 3 | weir produce orders -b $SERVERS
		weir topic create clicks -b $SERVERS -c remote.storage.enable=true -c segment.ms=1
		for i in 1 2; do weir produce clicks $i -b $SERVERS; done`)
	sh.run(page.backUp)

	sh.run(`weir topic delete orders -y -b $SERVERS; weir topic create orders -b $SERVERS
		printf '\0\0\0\0\1\377\n{ "a": 1.0 }\n' | weir produce orders -b $SERVERS`)
	sh.run(page.saveNewer + page.keepBoth)
	const both = "1\n2\n3\n\x00\x00\x00\x00\x01\xff\n" + `{ "a": 1.0 }`
	sh.expect(`weir consume orders --raw -b $SERVERS`, both)

	sh.run(page.backUp)
	deployed := time.Now().Add(time.Millisecond).Truncate(time.Millisecond)
	time.Sleep(time.Until(deployed)) // records carry the real time, in whole milliseconds
	sh.run(`weir produce orders bad -b $SERVERS`)
	sh.run(page.backUp)
	sh.run(strings.ReplaceAll(page.cut, "2026-01-31T14:00:00Z", deployed.Format(time.RFC3339Nano)))
	sh.expect(`weir consume good-orders --raw -b $SERVERS`, both)

	rebuilt := newNode("QOfnZcV2QUOKkeBBK4RQ4Q")
	sh.run(fmt.Sprintf("cp %q server.properties; SERVERS=%s", rebuilt.Properties(), rebuilt.Addr))
	sh.run(strings.ReplaceAll(page.rebuildUntiered, "1,2,3", fmt.Sprint(rebuilt.ID)))
	rebuilt.Start(t)
	sh.run(page.addTiered)
	sh.expect(`weir consume orders -b $SERVERS; weir consume clicks -b $SERVERS`, "1\n2\n3\n1\n2")
	sh.run(`weir produce clicks 3 -b $SERVERS`)
	bucket := strings.TrimPrefix(rebuilt.Prop(storeKey), "file://")
	sh.await(fmt.Sprintf(`find %q -path '*clicks*' -type f -printf uploaded -quit`, bucket), "uploaded")
}

func TestBackupPage(t *testing.T) {
	t.Parallel()
	page := readBackupPage(t)
	const (
		readAll       = `weir consume orders -o json -b $SERVERS`
		readNext      = `weir consume orders -g billing -n 1 -b $SERVERS`
		readRetention = `weir topic config orders -b $SERVERS | awk '$1 == "retention.ms" {print $2}'`
	)
	props := map[string]string{"offsets.topic.num.partitions": "3"}
	live := testnode.New(t, testnode.Options{Props: props})
	live.Start(t)
	sh := startShell(t)
	sh.run("POINT=1 URL=backup SERVERS=" + live.Addr)
	sh.run(`weir topic create orders -b $SERVERS -c retention.ms=86400000; seq 100 | weir produce orders -b $SERVERS`)
	sh.expect(readNext, "1")
	records := sh.run(readAll)
	sh.run(page.backUp)

	sh.run(`weir topic delete orders -y -b $SERVERS`)
	sh.run(page.bringBack)
	sh.expect(readAll, records)
	sh.expect(readNext, "2")

	metrics := reserveAddress(t)
	sh.run(strings.ReplaceAll(readServiceCommand(t), "node1:9405", metrics) + " >backup.log 2>&1 &")
	sh.await(`weir backup verify --from $URL --point 2 >&2 && echo whole`, "whole")
	checkBackupMetrics(t, metrics)

	sh.run(page.rename)
	sh.expect(`weir consume old-orders -b $SERVERS`, sh.run("seq 100"))

	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}), ClusterID: "QOfnZcV2QUOKkeBBK4RQ4Q", Props: props, Dynamic: true,
	})
	for _, n := range c.Nodes {
		sh.run(fmt.Sprintf("cp %q server.properties\n%s", n.Properties(), page.rebuild))
	}
	c.Start(t)
	sh.run("SERVERS=" + c.Node(1).Addr)
	sh.await(readAll, records)
	sh.expect(readNext, "2")
	sh.expect(readRetention, "-1")
	sh.run(page.finish)
	sh.await(readRetention, "86400000")
}

// readServiceCommand returns the command of the page's systemd unit.
func readServiceCommand(t *testing.T) string {
	page, err := os.ReadFile("../../../docs/operate/backup.md")
	check(t, err)
	match := regexp.MustCompile(`(?m)^ExecStart=(.+)$`).FindSubmatch(page)
	if match == nil {
		t.Fatal("backup.md has no ExecStart line")
	}
	return string(match[1])
}

// checkBackupMetrics compares the command's metrics with the reference, against which the alert rules are checked.
func checkBackupMetrics(t *testing.T, address string) {
	response, err := http.Get("http://" + address + "/metrics")
	check(t, err)
	served, err := io.ReadAll(response.Body)
	check(t, err, response.Body.Close())
	reference, err := os.ReadFile("../../../docs/reference/metrics.md")
	check(t, err)
	listNames := func(text []byte) []string {
		names := regexp.MustCompile(`weir_backup_\w+`).FindAllString(string(text), -1)
		slices.Sort(names)
		return slices.Compact(names)
	}
	got, want := listNames(served), listNames(reference)
	if !slices.Equal(got, want) {
		t.Errorf("weir backup serves %v, and the reference lists %v", got, want)
	}
}

// The restored ISRs name a broker that has not started. Writes must not wait for it to lag.
func TestRebuildWithoutOneNode(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}}, Props: liveProps(),
	})
	f := newLiveFixture(t, c.Node(1))
	orders := f.newTopic("orders", 0)
	f.addRecords(orders, 0, 0)
	f.commit(backup.Point{Topics: []backup.Topic{orders}})
	restore(t, f.node, 0, "", "--from", f.dir, "--point", "1", "--brokers", "1,2", "--execute")
	f.node.SetProp(t, "replica.lag.time.max.ms", "3600000")
	f.node.Start(t)
	f.expectRecords("orders", 1, "0@0")
	if report := f.awaitDoctor("broker 2 is down"); strings.Contains(report, "lacks the listener") {
		t.Error(report)
	}
}
