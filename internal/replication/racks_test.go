package replication

import (
	"errors"
	"strings"
	"testing"

	"weir/internal/config"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/records"
	"weir/internal/replication/partition"
)

func brokerInRack(id int32, rack string) records.Metadata {
	r := records.NewRegisterBrokerRecord()
	r.BrokerID, r.Rack = id, &rack
	return &r
}

func TestLeadersFollowTheRuleAboutRacks(t *testing.T) {
	e := newEnv(t)
	e.replay(brokerInRack(1, "a"), brokerInRack(2, "b"), brokerSetting("", config.KeyMinRacks, "2"),
		topic("a", t1), part(t1, 0, 1, 3, dirA, 1, 2), part(t1, 1, 1, 3, dirA, 1))
	write := func(p int32) error {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(start.UnixMilli(), nil, []byte("v"), nil)
		_, err := e.get(t1, p).AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9, Acks: partition.AcksAll})
		return err
	}
	lost := records.NewPartitionChangeRecord()
	lost.TopicID, lost.PartitionID, lost.ISR = t1, 0, []int32{1}
	e.replay(&lost)
	if err := errors.Join(write(0), write(1)); err != nil || e.CountShortOfRacks() != (RackCounts{OutOfSync: 1, Misplaced: 1}) {
		t.Fatalf("by default: %v, %+v", err, e.CountShortOfRacks())
	}
	e.replay(brokerSetting("", config.KeyMinRacksStrict, "true"), elect(t1, 1, 1))
	for p := range int32(2) {
		if err := write(p); !errors.As(err, new(*partition.NotEnoughReplicasError)) || !strings.Contains(err.Error(), "in 1 rack(s), acks=all needs 2") {
			t.Errorf("strict, partition %d: %v", p, err)
		}
	}
}
