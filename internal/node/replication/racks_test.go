package replication

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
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
		err := write(p)
		isRefused := errors.As(err, new(*partition.NotEnoughReplicasError))
		if !isRefused || !strings.Contains(err.Error(), "in 1 rack(s), a write needs 2") {
			t.Errorf("strict, partition %d: %v", p, err)
		}
	}
}

func TestDeposedLeaderCommitsNothingUnderAWeakerRule(t *testing.T) {
	strict := []records.Metadata{brokerSetting("", config.KeyMinRacks, "2"), brokerSetting("", config.KeyMinRacksStrict, "true")}
	for name, c := range map[string]struct {
		before []records.Metadata
		weaker records.Metadata
	}{
		"min.insync.replicas": {[]records.Metadata{topicSetting("a", "min.insync.replicas", "3")}, topicSetting("a", "min.insync.replicas", "1")},
		"strict":              {strict, brokerSetting("", config.KeyMinRacksStrict, "false")},
		"another rack":        {strict, brokerInRack(3, "c")},
	} {
		for _, deposed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/deposed=", deposed), func(t *testing.T) {
				e := newEnv(t)
				e.replay(brokerInRack(1, "a"), brokerInRack(2, "b"), brokerInRack(3, "a"), topic("a", t1), part(t1, 0, 1, 3, dirA, 1, 2, 3))
				e.replay(c.before...)
				r := e.get(t1, 0)
				e.produce(r, "not in site b")
				r.Fetched(isr.Fetch{Follower: 3, LeaderEpoch: 3, BrokerEpoch: -1, Offset: 1, Now: start})
				lost := records.NewPartitionChangeRecord()
				lost.TopicID, lost.PartitionID, lost.ISR = t1, 0, []int32{1, 3}
				e.replay(&lost)
				want, delta := int64(1), []records.Metadata{c.weaker}
				if deposed {
					want, delta = 0, []records.Metadata{elect(t1, 0, image.NoLeader), c.weaker}
				}
				if e.replay(delta...); r.Log().HighWatermark() != want {
					t.Errorf("high watermark %d, want %d", r.Log().HighWatermark(), want)
				}
			})
		}
	}
}
