package clients

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

func TestDefaultsLoseNoAcknowledgedRecord(t *testing.T) {
	together(t)
	m := startWithDefaults(t, testnode.Ours)
	_, err := m.admin.CreateTopic(t.Context(), gapPartitions, -1, nil, gapTopic)
	failOn(t, err)
	m.produceThroughFaults(t)
}

// Apache Kafka's broker is the last replica of each partition, so it never leads.
func TestDefaultsLoseNoAcknowledgedRecordBesideKafka(t *testing.T) {
	together(t)
	m := startWithDefaults(t, testnode.Apache)
	topic := kmsg.CreateTopicsRequestTopic{Topic: gapTopic, NumPartitions: -1, ReplicationFactor: -1}
	for p := range m.partitionCount {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{p%2 + 1, (p+1)%2 + 1, 3}})
	}
	request := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	response, err := request.RequestWith(t.Context(), m.Client(t))
	failOn(t, err)
	failOn(t, kerr.ErrorForCode(response.Topics[0].ErrorCode))
	m.produceThroughFaults(t)
}

// startWithDefaults starts three nodes that have only ids, listeners, voters and directories.
func startWithDefaults(t *testing.T, third testnode.System) *meter {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}, {}, {System: third}},
		Wired:   true,
		Unset: []string{
			"offsets.topic.replication.factor", "transaction.state.log.replication.factor",
			"transaction.state.log.min.isr", "share.coordinator.state.topic.replication.factor",
			"share.coordinator.state.topic.min.isr", "group.initial.rebalance.delay.ms",
		},
	})
	m := &meter{Cluster: c, partitionCount: gapPartitions}
	for _, n := range m.Nodes {
		m.addrs = append(m.addrs, n.Addr)
	}
	m.Start(t)
	m.admin = kadm.NewClient(m.Client(t, kgo.MetadataMinAge(50*time.Millisecond)))
	return m
}

// produceThroughFaults runs four libraries' stock producers through a rolling restart, a cut, a kill and a lost disk.
func (m *meter) produceThroughFaults(t *testing.T) {
	m.settle(t)
	var gauges []*gauge.Gauge
	for _, library := range []gauge.Library{gauge.Java, gauge.Librdkafka, gauge.Sarama, gauge.KafkaPython} {
		gauges = append(gauges, startGauge(t, gauge.Spec{
			Library: library, Role: gauge.Producer, Name: string(library), Servers: m.addrs,
			Topic: gapTopic, Partitions: gapPartitions, Interval: 10 * time.Millisecond,
		}))
	}
	awaitRecovery := func() {
		gauge.AwaitProgress(t, gapPatience, gauges)
		m.settle(t)
		gauge.AwaitProgress(t, gapPatience, gauges)
	}
	awaitRecovery()

	for _, n := range m.Nodes {
		n.Stop(t)
		n.Start(t)
		awaitRecovery()
	}
	gauge.CheckNoRepeats(t, gapPatience, gauges, kgo.SeedBrokers(m.addrs...))

	m.Wires.Cut(1, 2)
	m.Wires.Cut(1, 3)
	time.Sleep(3 * time.Second) // the length of the fault
	m.Wires.HealAll()
	awaitRecovery()

	m.Node(2).Kill(t)
	m.Node(2).Start(t)
	awaitRecovery()

	m.Node(1).Kill(t)
	m.Node(1).Wipe(t)
	m.Node(1).Start(t)
	awaitRecovery()
	gauge.CheckStored(t, gapPatience, gauges, kgo.SeedBrokers(m.addrs...))
}
