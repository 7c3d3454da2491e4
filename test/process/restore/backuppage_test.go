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

	"weir/internal/backup"
	"weir/test/harness/testnode"
)

func TestBackupPage(t *testing.T) {
	var backUp, bringBack, rename, rebuild, finish string
	readBlocks(t, "backup.md", "", &backUp, &bringBack, &rename, &rebuild, &finish)
	const (
		readAll       = `weir consume orders -o json -b $SERVERS`
		readNext      = `weir consume orders -g billing -n 1 -b $SERVERS`
		readRetention = `weir topic config orders -b $SERVERS | awk '$1 == "retention.ms" {print $2}'`
	)
	props := map[string]string{"offsets.topic.num.partitions": "3"}
	live := testnode.New(t, testnode.Options{Props: props})
	live.Start(t)
	sh := startShell(t)
	sh.run("URL=backup SERVERS=" + live.Addr)
	sh.run(`weir topic create orders -b $SERVERS -c retention.ms=86400000; seq 100 | weir produce orders -b $SERVERS`)
	sh.expect(readNext, "1")
	records := sh.run(readAll)
	sh.run(backUp)

	sh.run(`weir topic delete orders -y -b $SERVERS`)
	sh.run(bringBack)
	sh.expect(readAll, records)
	sh.expect(readNext, "2")

	metrics := reserveAddress(t)
	sh.run(strings.ReplaceAll(readServiceCommand(t), "node1:9405", metrics) + " >backup.log 2>&1 &")
	sh.await(`weir backup verify --from $URL --point 2 >&2 && echo whole`, "whole")
	checkBackupMetrics(t, metrics)

	sh.run(rename)
	sh.expect(`weir consume old-orders -b $SERVERS`, sh.run("seq 100"))

	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}), ClusterID: "QOfnZcV2QUOKkeBBK4RQ4Q", Props: props, Dynamic: true,
	})
	rebuild = strings.NewReplacer("sudo -u weir ", "", "/etc/weir/", "").Replace(rebuild)
	for _, n := range c.Nodes {
		sh.run(fmt.Sprintf("cp %q server.properties\n%s", n.Properties(), rebuild))
	}
	c.Start(t)
	sh.run("SERVERS=" + c.Node(1).Addr)
	sh.await(readAll, records)
	sh.expect(readNext, "2")
	sh.expect(readRetention, "-1")
	sh.run(finish)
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
