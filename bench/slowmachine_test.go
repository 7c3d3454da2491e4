package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/drain"
	"weir/test/harness/clientlib"
	"weir/test/harness/drains"
	checked "weir/test/harness/load"
	"weir/test/harness/testnode"
)

const (
	sickTopics   = 12 // each has one partition and its own producer, so that none waits for another in the client
	sickInterval = 100 * time.Millisecond

	healthyTime  = 5 * time.Second
	noticeTime   = 10 * time.Second // a broker must be named by then, and the later p99 counts from then
	sickTime     = 22 * time.Second
	hiddenTime   = 45 * time.Second // outlasts the client's timeouts
	hiddenLimit  = 5 * time.Minute  // each time that franz-go asks the hidden broker for metadata, it loses 40 s
	operatorTime = 2 * time.Second  // until a hidden broker is drained
	kafkaWarmUp  = 30 * time.Second
)

// sickness is a row of the table.
type sickness struct {
	name, text string
	begin      func(*testing.T, *testnode.Cluster, *testnode.Node) (heal func())

	controller, threeBrokers bool
	hidden                   bool
	faultyDisk               bool // only Weir has a build with such a disk
	hasNoTarget              bool // for its p99
}

func listSicknesses() []sickness {
	far := sickness{name: "far", text: "has 100 ms more in each round trip"}
	far.begin = func(t *testing.T, c *testnode.Cluster, n *testnode.Node) func() {
		return c.Hosts.AddDelay(t, n.ID, 100*time.Millisecond)
	}
	thin := sickness{name: "thin", text: "has a link of 1 Mbit/s, and needs more"}
	thin.begin = func(t *testing.T, c *testnode.Cluster, n *testnode.Node) func() {
		return c.Hosts.LimitRate(t, n.ID, 1_000_000)
	}
	starved := sickness{name: "starved", text: "runs for 100 ms in every 300"}
	starved.begin = func(t *testing.T, _ *testnode.Cluster, n *testnode.Node) func() { return n.Starve(t) }
	disk := sickness{name: "slow-disk", text: "waits 50 ms for each write to disk", faultyDisk: true}
	disk.begin = func(t *testing.T, _ *testnode.Cluster, n *testnode.Node) func() {
		n.Faults(t, "write *.log 50ms", "sync * 50ms")
		return func() { n.Faults(t) }
	}
	lossy := sickness{name: "lossy", text: "loses 5 % of its packets", hasNoTarget: true}
	lossy.begin = func(t *testing.T, c *testnode.Cluster, n *testnode.Node) func() {
		return c.Hosts.LosePackets(t, n.ID, 5)
	}
	hidden := sickness{name: "hidden", text: "is cut off from clients", hidden: true}
	hidden.begin = func(t *testing.T, c *testnode.Cluster, n *testnode.Node) func() { return c.Hosts.Hide(t, n.ID) }
	return []sickness{
		far, thin, starved, disk, lossy, far.atController(), disk.atController(), hidden,
		thin.amongThree(), starved.amongThree(),
	}
}

func (s sickness) atController() sickness {
	s.name += "-controller"
	s.text += ", as the active controller"
	s.controller = true
	return s
}

func (s sickness) amongThree() sickness {
	s.name += "-three"
	s.text += ", as one of three"
	s.threeBrokers = true
	return s
}

// TestSlowMachine measures what one sick broker costs, with Weir's automatic draining on.
func TestSlowMachine(t *testing.T) {
	testnode.NeedsNamespaces(t)
	start := time.Now()
	var rows []sickRow
	t.Run(string(testnode.Ours), func(t *testing.T) {
		for _, s := range listSicknesses() {
			t.Run(s.name, func(t *testing.T) {
				row := s.measure(t, s.startCluster(t, testnode.Ours), 2*time.Second) // a drain outlasts its row
				rows = append(rows, row)
				s.checkTargets(t, row)
			})
		}
	})
	t.Run(string(testnode.Apache), func(system *testing.T) {
		var c *testnode.Cluster
		for _, s := range listSicknesses() {
			if s.faultyDisk {
				continue
			}
			passed := system.Run(s.name, func(t *testing.T) {
				warmUp := 2 * time.Second
				if c == nil || len(c.Nodes) != len(s.listMembers(testnode.Apache)) {
					if c != nil {
						trio{c}.Kill(t)
					}
					c = s.startCluster(sharedSetup{t, system}, testnode.Apache)
					warmUp = kafkaWarmUp
				}
				rows = append(rows, s.measure(t, c, warmUp))
			})
			if !passed {
				break // the cluster may be broken
			}
		}
	})
	figures := map[string]any{"rows": rows, "kafka": clientlib.ReadKafkaRelease(t)}
	testnode.WriteResult(t, slowMachineResult, time.Since(start), figures)
}

// sharedSetup lets a subtest start what lasts until its parent ends.
type sharedSetup struct {
	*testing.T
	parent *testing.T
}

func (s sharedSetup) Cleanup(f func()) { s.parent.Cleanup(f) }

func (s sickness) listMembers(system testnode.System) []testnode.Member {
	all := testnode.Nodes(members, testnode.Member{System: system})
	if s.threeBrokers {
		return all
	}
	return append(all, testnode.Member{System: system, Roles: testnode.BrokerOnly})
}

func (s sickness) startCluster(t testing.TB, system testnode.System) *testnode.Cluster {
	props := map[string]string{"min.insync.replicas": "2"}
	if system == testnode.Ours {
		props[drain.AutomaticKey] = "true"
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: s.listMembers(system), Hosts: true, Stock: true, Faulty: s.faultyDisk, Props: props,
	})
	c.Start(t)
	trio{c}.Ready(t)
	return c
}

func (s sickness) findVictim(t *testing.T, c *testnode.Cluster) *testnode.Node {
	if s.controller || s.threeBrokers {
		return trio{c}.victim(t, s.controller)
	}
	return c.Node(members + 1)
}

func (s sickness) measure(t *testing.T, c *testnode.Cluster, warmUp time.Duration) sickRow {
	watch := &stopwatch{unacked: map[*kgo.Record]time.Time{}}
	loads := startSickLoads(t, c, s.name, watch)
	time.Sleep(warmUp + healthyTime) // the measured interval is its end
	victim := s.findVictim(t, c)
	row := sickRow{Name: s.text, System: victim.System(), Hidden: s.hidden}

	onset := time.Now()
	heal := s.begin(t, c, victim)
	end := onset.Add(sickTime)
	if s.hidden {
		end = onset.Add(hiddenTime)
		drainByHand(t, c, victim)
	}
	for ; time.Now().Before(end); time.Sleep(sickInterval) { // polls real processes
		if row.NamedSeconds == 0 && row.System == testnode.Ours && slices.Contains(drains.ListNamed(t, c), victim.ID) {
			row.NamedSeconds = time.Since(onset).Round(time.Millisecond).Seconds()
		}
	}
	// The broker stays hidden until every producer has recovered. Without a drain none can.
	for s.hidden && row.System == testnode.Ours && watch.hasWaiting(onset) && time.Since(onset) < hiddenLimit {
		time.Sleep(2 * time.Second) // polls real clients
		end = time.Now()
	}
	row.Unfinished = watch.hasWaiting(onset)
	heal()

	for _, l := range loads {
		l.Stop(t)
	}
	for _, l := range loads {
		row.Lost += countLost(t, l)
	}
	row.Drains = len(drains.ListAutomatic(t, c))
	named := drains.ListNamed(t, c)
	if slices.ContainsFunc(named, func(id int32) bool { return id != victim.ID }) {
		t.Errorf("broker %d is sick, but brokers %v were named", victim.ID, named)
	}
	row.BeforeMs = findP99(watch.listWaits(t, onset.Add(-healthyTime), onset.Add(-sickInterval), end))
	row.LaterMs = findP99(watch.listWaits(t, onset.Add(noticeTime), end, time.Now()))
	longest := slices.Max(watch.listWaits(t, onset, end, end))
	row.LongestSeconds = longest.Round(time.Millisecond).Seconds()
	t.Logf("%+v", row)
	return row
}

func drainByHand(t *testing.T, c *testnode.Cluster, victim *testnode.Node) {
	if victim.System() != testnode.Ours {
		return // Apache Kafka has no drain
	}
	time.Sleep(operatorTime) // an input of the measurement
	if err := drains.Begin(t.Context(), c.Node(1).Client(t).SeedBrokers()[0], victim.ID); err != nil {
		t.Fatal(err)
	}
}

func (s sickness) checkTargets(t *testing.T, row sickRow) {
	if s.hidden {
		if row.Unfinished {
			t.Error("a producer has not recovered after the drain")
		}
		return
	}
	if row.NamedSeconds == 0 || row.Drains != 1 {
		t.Errorf("the broker must be named, and drained once; named: %s, drains: %d", row.formatNamed(), row.Drains)
	}
	testnode.CheckDuration(t, "the broker is named", time.Duration(row.NamedSeconds*float64(time.Second)), noticeTime)
	if !s.hasNoTarget {
		toDuration := func(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }
		testnode.CheckDuration(t, "the later p99", toDuration(row.LaterMs), toDuration(max(3*row.BeforeMs, 20)))
	}
}

// startSickLoads creates topics that are spread evenly, and writes 120 records of 2 kB a second to them.
func startSickLoads(t *testing.T, c *testnode.Cluster, prefix string, watch *stopwatch) (loads []*checked.Load) {
	request := kmsg.NewPtrCreateTopicsRequest()
	for i := range sickTopics {
		var ids []int32
		for j := range c.Nodes {
			ids = append(ids, c.Nodes[(i+j)%len(c.Nodes)].ID)
		}
		if len(ids) > members { // each leader has all other brokers as followers
			absent := 1 + i/len(ids)
			ids = slices.Delete(ids, absent, absent+1)
		}
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: fmt.Sprint(prefix, "-", i), NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: ids}},
		})
	}
	client := c.Client(t, kgo.MetadataMinAge(sickInterval))
	admin := kadm.NewClient(client)
	drains.AwaitBalance(t, admin) // after an earlier row
	response, err := request.RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	for _, topic := range response.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			t.Fatal(err)
		}
	}
	drains.AwaitBalance(t, admin)
	options := []kgo.Opt{kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(watch)}
	for _, topic := range request.Topics {
		loads = append(loads, checked.Start(t, checked.Config{
			Topic: topic.Topic, Partitions: 1, Interval: sickInterval, Size: 2000, Patience: patience, RetryReads: true,
			Client:  []kgo.Opt{kgo.SeedBrokers(trio{c}.Bootstrap()...)},
			Writers: []checked.Writer{{Options: options}},
		}))
		time.Sleep(sickInterval / sickTopics) // spreads the producers over the interval
	}
	for _, l := range loads {
		l.AwaitProgress(t, patience)
	}
	return loads
}

// countLost returns how many acknowledged records a new consumer does not get. It stops at the first that is missing.
func countLost(t *testing.T, l *checked.Load) int {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	report, err := l.Read(ctx, checked.View{}, l.Acked())
	if err != nil {
		t.Errorf("reading %s: %v", l.Topic, err)
	}
	return l.NumAcked() - int(report.Deliveries)
}

// stopwatch is a hook of producers that times their records.
type stopwatch struct {
	mu      sync.Mutex
	writes  []timedWrite
	unacked map[*kgo.Record]time.Time
}

type timedWrite struct{ sent, acked time.Time }

func (w *stopwatch) OnProduceRecordBuffered(r *kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unacked[r] = time.Now()
}

func (w *stopwatch) OnProduceRecordUnbuffered(r *kgo.Record, _ error) { // an error fails the load
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes = append(w.writes, timedWrite{w.unacked[r], time.Now()})
	delete(w.unacked, r)
}

// hasWaiting reports whether a record that was sent about the time of the onset still has no acknowledgement.
func (w *stopwatch) hasWaiting(onset time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, sent := range w.unacked {
		if sent.Before(onset.Add(noticeTime)) {
			return true
		}
	}
	return false
}

// listWaits returns how long the records that were sent in an interval had waited by the cutoff.
func (w *stopwatch) listWaits(t *testing.T, from, to, cutoff time.Time) (waits []time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, write := range w.writes {
		if write.sent.After(from) && write.sent.Before(to) {
			waits = append(waits, min(write.acked.Sub(write.sent), cutoff.Sub(write.sent)))
		}
	}
	if len(waits) == 0 {
		t.Fatal("no record was sent")
	}
	return waits
}

func findP99(waits []time.Duration) (ms float64) {
	slices.Sort(waits)
	return float64(waits[len(waits)*99/100].Microseconds()) / 1000
}

func TestSlowMachineShowsOnlyWhatWasMeasured(t *testing.T) {
	var f slowMachineFile
	f.Figures.Rows = []sickRow{
		{Name: "a", System: testnode.Ours, NamedSeconds: 6, Drains: 1, BeforeMs: 2, LaterMs: 3},
		{Name: "b", System: testnode.Ours, BeforeMs: 2, LaterMs: 90, Lost: 7},
		{Name: "c", System: testnode.Ours, Hidden: true, LongestSeconds: 20},
		{Name: "a", System: testnode.Apache, BeforeMs: 4, LaterMs: 200},
		{Name: "c", System: testnode.Apache, Hidden: true, LongestSeconds: 44.9, Unfinished: true},
	}
	page := f.render()
	for _, want := range []string{
		"| a | 6.0 s | 1 | 2.0 / 3.0 | 4.0 / 200.0 | 0 / 0 |",
		"| b | never | 0 | 2.0 / 90.0 | not measured | 7 / not measured |",
		"| c | 20.0 | over 44 | 0 / 0 |",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is not in\n%s", want, page)
		}
	}
}
