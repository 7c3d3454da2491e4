package clients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

const (
	confluentKafka = "confluent-kafka==" + clientlib.LibrdkafkaVersion

	killFault     = "kill -9"
	gapTopic      = "gaps"
	gapPartitions = 6
	gapPatience   = 90 * time.Second
	gapLimit      = time.Second // the promise for default producers
	// franz-go requests metadata at most this often, so a fault soon after another can cost it that much more.
	franzMetadataAge = 5 * time.Second
)

// TestGaps measures for how long producers of each library cannot write when a node dies or stops: three combined nodes, the
// topic with three replicas and min.insync.replicas=2, all client settings at their defaults.
func TestGaps(t *testing.T) {
	together(t)
	systems := []testnode.System{testnode.Ours}
	start := time.Now()
	var kills []clientlib.Series
	if testnode.Timed() {
		systems = append(systems, testnode.Apache)
	}
	for _, system := range systems {
		t.Run(string(system), func(t *testing.T) {
			if system == testnode.Apache {
				testnode.Oracle(t)
			}
			m := newMeter(t, gapPartitions, testnode.NewCluster(t, testnode.ClusterOptions{
				Members: testnode.Nodes(3, testnode.Member{System: system}),
				Stock:   testnode.Timed(),
			}))
			if measuring() {
				for _, l := range []gauge.Library{gauge.FranzGo, gauge.Java, gauge.Librdkafka} {
					m.add(t, gauge.Spec{Library: l, Role: gauge.Producer})
				}
			} else {
				m.add(t, gauge.Spec{Library: gauge.FranzGo, Role: gauge.Producer, Options: []kgo.Opt{kgo.MetadataMinAge(250 * time.Millisecond)}})
			}
			m.lookAll(t) // the producers begin here, so their first metadata has aged by the first fault
			pauses := []time.Duration{0}
			if measuring() {
				pauses = []time.Duration{12 * time.Second, 6 * time.Second}
			}
			rounds := testnode.Rounds(1, 5)
			if system == testnode.Apache {
				rounds = 1
			}
			for _, m.pause = range pauses {
				m.gaps = map[string]map[string][]int64{}
				for range rounds {
					m.round(t)
				}
				report(t, "gaps", fmt.Sprintf("%s, faults %v apart", system, m.pause), m.gaps)
			}
			kills = append(kills, m.listSeries(m.kills)...)
		})
	}
	if testnode.Timed() {
		clientlib.KillResult.Write(t, start, kills)
	}
}

// listSeries turns pauses by the name of their gauge into results.
func (m *meter) listSeries(pauses map[string][]time.Duration) (all []clientlib.Series) {
	for _, g := range m.gauges {
		name := fmt.Sprintf("%s %s", g.Library, g.Role)
		all = append(all, clientlib.NewSeries(name, m.Nodes[0].System(), pauses[g.Name]))
	}
	return all
}

// measuring reports whether all three libraries run, with their default settings.
func measuring() bool { return testnode.Full() || testnode.Timed() }

// meter is a cluster, and the clients that write to it.
type meter struct {
	*testnode.Cluster
	admin          *kadm.Client
	addrs          []string
	partitionCount int32 // of each topic
	gauges         []*gauge.Gauge
	pause          time.Duration // between faults
	// gaps are the longest of each strike in milliseconds: by fault, client, and whether the node struck had led the partition.
	gaps map[string]map[string][]int64
	// kills has each client's longest pause after each kill.
	kills map[string][]time.Duration
}

// newMeter starts a cluster.
func newMeter(t *testing.T, partitionCount int32, c *testnode.Cluster) *meter {
	t.Helper()
	m := &meter{Cluster: c, partitionCount: partitionCount, kills: map[string][]time.Duration{}}
	for _, n := range m.Nodes {
		n.SetProp(t, "offsets.topic.replication.factor", "3")
		m.addrs = append(m.addrs, n.Addr)
	}
	m.Start(t)
	m.admin = kadm.NewClient(m.Client(t, kgo.MetadataMinAge(50*time.Millisecond), kgo.RequestTimeoutOverhead(2*time.Second)))
	m.createTopic(t, gapTopic)
	return m
}

func (m *meter) createTopic(t *testing.T, name string) {
	t.Helper()
	_, err := m.admin.CreateTopic(t.Context(), m.partitionCount, 3, map[string]*string{"min.insync.replicas": new("2")}, name)
	failOn(t, err)
}

// add starts a client for lookAll.
func (m *meter) add(t *testing.T, spec gauge.Spec) {
	spec.Servers, spec.Topic, spec.Partitions, spec.Interval = m.addrs, gapTopic, m.partitionCount, 10*time.Millisecond
	spec.Name = fmt.Sprintf("%s-%s", spec.Library, spec.Role)
	m.gauges = append(m.gauges, startGauge(t, spec))
}

// round strikes each kind of node with each kind of end.
func (m *meter) round(t *testing.T) {
	t.Helper()
	for _, x := range []struct {
		fault string
		how   func(*testnode.Node, testing.TB)
	}{{killFault, (*testnode.Node).Kill}, {"SIGTERM", (*testnode.Node).Stop}} {
		if x.fault != killFault && m.Nodes[0].System() == testnode.Apache {
			continue // the manual compares only kills
		}
		for _, active := range []bool{true, false} {
			m.settle(t)
			time.Sleep(m.pause) // the age of the clients' metadata is an input of the measurement
			id := m.WaitLeader(t, testnode.Patience, -1).Leader
			who := "the active controller"
			if !active {
				id, who = id%3+1, "another node"
			}
			m.strike(t, x.fault+" of "+who, id, func() { x.how(m.Node(id), t) })
		}
	}
}

// settle spreads the leaders and waits until all is in sync.
func (m *meter) settle(t *testing.T) {
	t.Helper()
	testnode.Until(t, gapPatience, "all in sync, each led by its first replica", func() error {
		list, err := m.partitions(t)
		if err != nil {
			return err
		}
		for _, p := range list {
			if len(p.ISR) < 3 {
				return fmt.Errorf("%+v", p)
			}
		}
		for _, p := range list {
			if p.Leader != p.Replicas[0] {
				_, err := m.admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil)
				return errors.Join(fmt.Errorf("%+v", p), err)
			}
		}
		return nil
	})
}

func (m *meter) partitions(t *testing.T) ([]kadm.PartitionDetail, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	topics, err := m.admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, err
	}
	var list []kadm.PartitionDetail
	topics.EachPartition(func(p kadm.PartitionDetail) { list = append(list, p) })
	if len(list) < int(m.partitionCount) {
		return nil, fmt.Errorf("%d partitions", len(list))
	}
	return list, nil
}

// strike lets how end a node, and starts it again when every client writes.
func (m *meter) strike(t *testing.T, fault string, id int32, how func()) {
	t.Helper()
	before, err := m.partitions(t)
	if err != nil {
		t.Fatal(err)
	}
	m.lookAll(t)
	struck := time.Now().UTC().Format("15:04:05.000")
	how()
	testnode.Until(t, gapPatience, "others lead", func() error {
		list, err := m.partitions(t)
		if err != nil {
			return err
		}
		for _, p := range list {
			if p.Leader < 0 || p.Leader == id || slices.Contains(p.ISR, id) {
				return fmt.Errorf("%+v", p)
			}
		}
		return nil
	})
	if m.gaps[fault] == nil {
		m.gaps[fault] = map[string][]int64{}
	}
	for name, gaps := range m.lookAll(t) {
		if strings.HasPrefix(fault, killFault) {
			m.kills[name] = append(m.kills[name], slices.Max(gaps))
		}
		var led, others time.Duration
		for _, p := range before {
			if p.Leader == id {
				led = max(led, gaps[p.Partition])
			} else {
				others = max(others, gaps[p.Partition])
			}
		}
		t.Logf("%s (node %d) at %s: %s could not write to what it led for %v, to others for %v", fault, id, struck, name,
			led.Round(time.Millisecond), others.Round(time.Millisecond))
		for what, d := range map[string]time.Duration{name: led, name + ", led by others": others} {
			m.gaps[fault][what] = append(m.gaps[fault][what], d.Milliseconds())
			limit := gapLimit
			if name == "franz-go-producer" && m.pause <= 2*franzMetadataAge {
				limit += franzMetadataAge
			}
			if m.Nodes[0].System() == testnode.Ours {
				testnode.CheckDuration(t, fault+": "+what, d, limit)
			}
		}
	}
	m.Node(id).Start(t)
}

// lookAll waits for all clients, and returns their longest pauses since the last call, by partition.
func (m *meter) lookAll(t *testing.T) map[string][]time.Duration {
	t.Helper()
	gauge.AwaitProgress(t, gapPatience, m.gauges)
	gaps := map[string][]time.Duration{}
	for _, g := range m.gauges {
		gaps[g.Name] = g.TakeGaps()
		g.CheckNoErrors(t)
	}
	return gaps
}
