package cluster

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func TestCommittedRecordOutranksALaterLeaderEpoch(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	alone := kadm.AlterConfig{Name: "weir.acks.one.commit.enable", Value: new("false")}
	_, err := s.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{alone})
	noError(t, err)
	first, second, third := s.Node(2), s.Node(3), s.Node(4)
	writeAlone := func(leader int32, value string) {
		s.until(t, testnode.Patience, "t", "one replica leads alone", func(p kadm.PartitionDetail) bool {
			return p.Leader == leader && len(p.ISR) == 1
		})
		client := s.Client(t, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		noError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr())
	}
	s.place(t, "t", [][]int32{{2, 3, 4}}, "min.insync.replicas=2")
	s.must(t, "t", "one")
	third.Stop(t)
	second.Stop(t)
	writeAlone(2, "inherited")
	first.Stop(t)
	second.Start(t)
	writeAlone(3, "never committed")
	cutPower(t, second)

	startTogether(t, first, third)
	s.expectValues(t, "t", "one", "inherited")
	cutPower(t, first, third)
	startTogether(t, first, second) // the machine that has led last is late
	s.until(t, testnode.Patience, "t", "two are in sync", func(p kadm.PartitionDetail) bool { return len(p.ISR) == 2 })
	s.back(t, 4, "t")
	s.expectValues(t, "t", "one", "inherited")
}
