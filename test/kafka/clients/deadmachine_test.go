package clients

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

var deadMachineRuns = flag.Int("runs", 4, "how often TestDeadMachine disconnects a node")

// The settings that docs/reference/client-libraries.md recommends.
var (
	javaTimeouts = []string{
		"request.timeout.ms=1000", "socket.connection.setup.timeout.ms=500", "socket.connection.setup.timeout.max.ms=1000",
	}
	librdkafkaTimeouts = []string{
		"socket.timeout.ms=1100", "socket.connection.setup.timeout.ms=1000", "topic.metadata.refresh.interval.ms=500",
	}
	franzTimeouts = []kgo.Opt{
		kgo.ProduceRequestTimeout(500 * time.Millisecond), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.RequestTimeoutOverhead(500 * time.Millisecond), kgo.DialTimeout(500 * time.Millisecond), kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
	}
)

// TestDeadMachine measures how long clients with short timeouts stall when a node's host drops all packets.
func TestDeadMachine(t *testing.T) {
	start := time.Now()
	m := newMeter(t, gapPartitions, testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Hosts: true}))
	for _, spec := range []gauge.Spec{
		{Library: gauge.Java, Role: gauge.Producer, Settings: javaTimeouts},
		{Library: gauge.Java, Role: gauge.Consumer, Settings: javaTimeouts},
		{Library: gauge.Librdkafka, Role: gauge.Producer, Settings: append(librdkafkaTimeouts, gauge.Idempotence)},
		{Library: gauge.Librdkafka, Role: gauge.Consumer, Settings: append(librdkafkaTimeouts, "fetch.wait.max.ms=100")},
		{Library: gauge.FranzGo, Role: gauge.Producer, Options: franzTimeouts},
		{Library: gauge.FranzGo, Role: gauge.Consumer, Options: franzTimeouts},
	} {
		m.add(t, spec)
	}
	gaps := m.disconnectNodes(t, *deadMachineRuns)
	for _, g := range m.gauges {
		sorted := slices.Sorted(slices.Values(gaps[g.Name]))
		limit := resumeLimit
		if g.Library == gauge.FranzGo && g.Role == gauge.Producer {
			testnode.CheckDuration(t, g.Name+", usually", sorted[(len(sorted)-1)/2], resumeLimit)
			limit = 8 * time.Second // its known fault, in docs/reference/client-libraries.md
		}
		testnode.CheckDuration(t, g.Name, slices.Max(sorted), limit)
	}
	clientlib.ShortTimeoutResult.Write(t, start, m.listSeries(gaps))
}

// disconnectNodes returns each client's gap in each run. Every second run hits the quorum leader.
func (m *meter) disconnectNodes(t *testing.T, runs int) map[string][]time.Duration {
	gaps := map[string][]time.Duration{}
	for run := range runs {
		m.settle(t)
		m.lookAll(t)
		time.Sleep(5 * time.Second) // lets the clients' backoff from the last run expire
		id := m.WaitLeader(t, testnode.Patience, -1).Leader
		if run%2 == 0 {
			id = id%3 + 1
		}
		m.lookAll(t)
		m.Hosts.Disconnect(t, id)
		for name, byPartition := range m.lookAll(t) {
			gaps[name] = append(gaps[name], slices.Max(byPartition).Round(10*time.Millisecond))
		}
		time.Sleep(2 * time.Second) // a node that is back sooner counts as a false alarm, which raises its timeout
		m.Hosts.Heal(t)
	}
	return gaps
}
