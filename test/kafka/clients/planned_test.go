package clients

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

// TestPlannedChangesLoseNothing moves leaders under Sarama, whose default is acks=1.
func TestPlannedChangesLoseNothing(t *testing.T) {
	const rounds = 10
	together(t)
	members := testnode.Nodes(3, testnode.Member{System: testnode.Ours})
	m := newMeter(t, gapPartitions, testnode.NewCluster(t, testnode.ClusterOptions{Members: members}))
	producer := startGauge(t, gauge.Spec{
		Library: gauge.Sarama, Role: gauge.Producer, Name: "sarama", Servers: m.addrs,
		Topic: gapTopic, Partitions: gapPartitions, Interval: time.Millisecond, Settings: []string{retryLonger},
	})
	gauges := []*gauge.Gauge{producer}
	gauge.AwaitProgress(t, gapPatience, gauges)
	for range rounds {
		for _, n := range m.Nodes {
			n.Stop(t)
			n.Start(t)
			gauge.AwaitProgress(t, gapPatience, gauges)
			m.settle(t)
			gauge.AwaitProgress(t, gapPatience, gauges)
		}
	}
	for round := range int32(rounds) {
		m.rotateReplicas(t, round)
		m.settle(t)
		gauge.AwaitProgress(t, gapPatience, gauges)
	}
	t.Log("longest pauses:", producer.TakeGaps())
	producer.CheckNoErrors(t)
	gauge.CheckStored(t, gapPatience, gauges, kgo.SeedBrokers(m.addrs...))
}

// rotateReplicas gives each partition a preferred leader that depends on the round, and elects it.
func (m *meter) rotateReplicas(t *testing.T, round int32) {
	t.Helper()
	var order kadm.AlterPartitionAssignmentsReq
	for p := range m.partitionCount {
		first := p + round
		order.Assign(gapTopic, p, []int32{first%3 + 1, (first+1)%3 + 1, (first+2)%3 + 1})
	}
	results, err := m.admin.AlterPartitionAssignments(t.Context(), order)
	failOn(t, err)
	failOn(t, results.Error())
	_, err = m.admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil)
	failOn(t, err)
}
