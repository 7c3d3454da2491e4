package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/seaweed"
	"weir/test/harness/testnode"
	"weir/test/harness/tierload"
)

const metricsKey = "weir.metrics.listener"

// drill is a live cluster with a load on the tiered topic orders, its mirror, and an operator who follows the manual.
type drill struct {
	*shell
	page          rehearsals
	live          *testnode.Cluster
	backup, spare *testnode.Node
	orders        *load.Load
}

func TestRehearsalsUnderLoad(t *testing.T) {
	if !testnode.Full() {
		t.Skip("slow: WEIR_FULL=1")
	}
	d := startDrill(t)
	group := d.orders.Follow(load.View{Group: "shipping"}, kgo.AutoCommitInterval(100*time.Millisecond))
	d.orders.AwaitProgress(t, stepTimeout)
	before := d.scrapeRefusals() // a new topic's first writes can precede its leaders
	for round := range 2 {
		d.rehearseRestore()
		d.rehearseFailover()
		d.bringBackTopic(round)
	}
	d.expectCopy(d.backup, d.awaitOffload())
	d.orders.Stop(t)
	group.AwaitAcked(t)
	d.orders.Verify(t)
	d.expectNoNewRefusals(before)

	// The link still selects new topics.
	d.run(`weir topic create later -b $MAIN; weir produce later new -b $MAIN`)
	d.await(`weir consume later -b $STANDBY`, "new")
	t.Logf("%d records acknowledged, stored and consumed", d.orders.NumAcked())
}

func startDrill(t *testing.T) *drill {
	store := seaweed.Start(t)
	d := &drill{shell: startShell(t), page: readRehearsals(t)}
	props := tierload.Props(3)
	maps.Copy(props, store.Settings("live"))
	maps.Copy(props, map[string]string{"default.replication.factor": "3", "min.insync.replicas": "2", "offsets.topic.num.partitions": "3"})
	d.live = testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Props: props})
	for _, n := range d.live.Nodes {
		n.SetProp(t, metricsKey, reserveAddress(t))
	}
	d.live.Start(t)
	d.backup = testnode.New(t, testnode.Options{ClusterID: "QOfnZcV2QUOKkeBBK4RQ4Q"})
	d.backup.Start(t)

	// The page formats and starts this node.
	props = tierload.Props(1)
	maps.Copy(props, store.ReadOnlySettings("live"))
	d.spare = testnode.New(t, testnode.Options{Dynamic: true, Props: props})
	d.spare.SetProp(t, "log.dirs", "spare")
	check(t, os.Symlink(d.spare.Properties(), d.dir+"/spare.properties"))

	d.run(fmt.Sprintf("MAIN=%s STANDBY=%s SPARE=%s", d.live.Node(1).Addr, d.backup.Addr, d.spare.Addr))
	d.run(`weir topic create orders -p 3 -b $MAIN -c remote.storage.enable=true -c segment.ms=1000 -c local.retention.ms=1000
		weir topic create payments -b $MAIN -c retention.ms=30d
		seq 100 | weir produce payments -b $MAIN
		weir mirror -b $STANDBY --create --name dr --source-bootstrap-server $MAIN --topics '.*'`)
	d.orders = load.Start(t, load.Config{
		Topic: "orders", Partitions: 3, Interval: 30 * time.Millisecond, Patience: stepTimeout,
		Client:  d.live.Client(t, kgo.MetadataMinAge(100*time.Millisecond), kgo.StopProducerOnDataLossDetected()).Opts(),
		Writers: []load.Writer{{}, {TransactionalID: "orders", AbortEvery: 3}},
	})
	return d
}

func (d *drill) rehearseRestore() {
	uploaded := d.awaitOffload()
	d.run(d.page.startSpare)
	d.expectCopy(d.spare, uploaded)
	d.run(`weir produce orders trial -b $SPARE; weir topic empty orders -y -b $SPARE`)
	d.await(`grep -om1 'deleted remote segments' spare.log`, "deleted remote segments")
	d.run(`weir topic delete orders -y -b $SPARE`)
	d.run(d.page.removeSpare)
	if log := d.readFile("spare.log"); strings.Contains(log, "AccessDenied") {
		d.t.Fatalf("the rehearsal tried to change the store:\n%s", log)
	}
}

func (d *drill) rehearseFailover() {
	d.expectCopy(d.backup, d.orders.Acked())
	d.run(d.page.failOver)
	missed := d.awaitOffload() // the mirror must catch up from the source's store
	d.run(d.page.rejoin)
	d.expectCopy(d.backup, missed)
}

// bringBackTopic deletes payments, which gets 100 records in each round. Its group reads one before the deletion and one after it.
func (d *drill) bringBackTopic(round int) {
	const readNext = `weir consume payments -g billing -n 1 -b $MAIN`
	end, position := 100*(round+1), 2*round+1
	d.expect(readNext, fmt.Sprint(position))
	d.await(`weir group describe billing -b $STANDBY | awk '$1 == "payments" {print $3}'`, fmt.Sprint(position))
	records := d.run(`weir consume payments -o json -b $MAIN`)

	d.run(`weir topic delete payments -y -b $MAIN`)
	d.run(endMirror + copyBack + mirrorAgain)
	d.expect(`weir consume payments -o json -b $MAIN`, records)
	d.expect(`weir topic config payments -b $MAIN | awk '$1 == "retention.ms" {print $3}'`, "30d")
	d.expect(readNext, fmt.Sprint(position+1))

	d.run(fmt.Sprintf(`seq %d %d | weir produce payments -b $MAIN`, end+1, end+100))
	d.await(`weir consume payments -b $STANDBY`, d.run(fmt.Sprint("seq ", end+100)))
}

// awaitOffload waits until new records and their markers have left the live leaders' disks, and returns their numbers.
func (d *drill) awaitOffload() load.Counts {
	t, admin := d.t, kadm.NewClient(d.live.Client(d.t))
	d.orders.AwaitProgress(t, stepTimeout)
	acked := d.orders.Acked()
	d.orders.AwaitProgress(t, stepTimeout)
	ends, err := admin.ListEndOffsets(t.Context(), "orders")
	check(t, err, ends.Error())
	testnode.Until(t, stepTimeout, "uploads and local deletion", func() error {
		starts, err := admin.ListLocalLogStartOffsets(t.Context(), "orders")
		for p, end := range ends["orders"] {
			if start := starts["orders"][p]; start.Offset < end.Offset {
				err = errors.Join(err, fmt.Errorf("the local start is %+v, want %d", start, end.Offset))
			}
		}
		return err
	})
	return acked
}

// expectCopy checks that a node has the committed records of orders up to goal, at their offsets, and no others among them.
func (d *drill) expectCopy(n *testnode.Node, goal load.Counts) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), stepTimeout)
	defer cancel()
	_, err := d.orders.Read(ctx, load.View{Client: []kgo.Opt{kgo.SeedBrokers(n.Addr), kgo.MetadataMinAge(100 * time.Millisecond)}}, goal)
	check(d.t, err)
}

// scrapeRefusals returns the live brokers' counts of produce errors, which include those that a client hides by retrying.
func (d *drill) scrapeRefusals() (lines []string) {
	for _, n := range d.live.Nodes {
		res, err := http.Get("http://" + n.Prop(metricsKey) + "/metrics")
		check(d.t, err)
		text, err := io.ReadAll(res.Body)
		check(d.t, err, res.Body.Close())
		for line := range strings.Lines(string(text)) {
			// A transaction that begins while the last one's markers are written is asked to wait, with or without a rehearsal.
			if strings.HasPrefix(line, "kafka_network_requestmetrics_errors_total") && strings.Contains(line, `request="Produce"`) &&
				!strings.Contains(line, kerr.ConcurrentTransactions.Message) {
				lines = append(lines, fmt.Sprintf("broker %d: %s", n.ID, line))
			}
		}
	}
	slices.Sort(lines)
	return lines
}

func (d *drill) expectNoNewRefusals(before []string) {
	t := d.t
	if after := d.scrapeRefusals(); !slices.Equal(before, after) {
		t.Fatalf("the live cluster refused writes\nbefore: %v\nafter: %v", before, after)
	}
	client := d.live.Client(t, kgo.ProducerBatchMaxBytes(4<<20), kgo.ProducerBatchCompression(kgo.NoCompression()))
	err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "payments", Value: make([]byte, 2<<20)}).FirstErr()
	if slices.Equal(before, d.scrapeRefusals()) {
		t.Fatalf("the metrics prove nothing, because they do not count an oversized write: %v", err)
	}
}
