package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/uuid"
)

// withdraw puts a broker's replica of t-0 into the LOST directory.
func (e *recoveryEnv) withdraw(broker int32) { e.listIn(broker, uuid.DirLost) }

func (e *recoveryEnv) listIn(broker int32, dir uuid.UUID) {
	b, _ := e.img.Broker(broker)
	topic, _ := e.img.Topic("t")
	partitions := make([]kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition, 1)
	e.apply(e.core.AssignReplicasToDirs(e.step(), &kmsg.AssignReplicasToDirsRequest{
		BrokerID: broker, BrokerEpoch: b.Epoch,
		Directories: []kmsg.AssignReplicasToDirsRequestDirectory{
			{ID: dir, Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{TopicID: topic.ID, Partitions: partitions}}},
		},
	}))
}

func TestElectionWaitsForADamagedReplicaOnlyIfItMayHoldMore(t *testing.T) {
	damaged := func(epoch int32, offset int64) logend.Report {
		return logend.Report{End: logend.End{Epoch: epoch, Offset: offset}, Err: kerr.KafkaStorageError, Damaged: true}
	}
	for name, c := range map[string]struct {
		report logend.Report
		leader int32
	}{
		"equal":            {damaged(1, 20), 3},
		"an earlier epoch": {damaged(0, 99), 3},
		"longer":           {damaged(1, 21), -1},
		"a later epoch":    {damaged(2, 5), -1},
		"longer, no epoch": {damaged(logend.NoEpoch, 21), -1},
		"unknown":          {logend.Report{Err: kerr.KafkaStorageError}, -1},
	} {
		for place, dir := range map[string]uuid.UUID{"online": {}, "lost": uuid.DirLost, "unregistered": {0: 99, 15: 99}} {
			t.Run(fmt.Sprint(name, " ", place), func(t *testing.T) {
				e := newRecoveryEnv(t, "")
				e.do(createThree, killAll)
				e.logs[1] = c.report
				e.holds(2, 1, 10)
				e.holds(3, 1, 20)
				if e.start(1, 2, 3); dir != uuid.Zero {
					e.listIn(1, dir)
				}
				e.expect(longMs, c.leader)
				e.do("elect unclean t-0")
				e.expect(0, 3)
			})
		}
	}
}

func TestDamagedReplicaThatRecoversCanWin(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.do(createThree, killAll)
	e.holds(1, 0, 10)
	e.holds(2, 0, 10)
	e.logs[3] = logend.Report{End: logend.End{Offset: 20}, Err: kerr.KafkaStorageError, Damaged: true}
	e.start(1, 2, 3)
	e.expect(longMs, -1)
	e.holds(3, 0, 20)
	e.expect(recoveryCheckMs, 3)
}

// Brokers learn from the recovery state that the log may have lost its tail.
func TestSoleReplicaLeadsAsRecoveringAfterACrash(t *testing.T) {
	for _, features := range []string{"", "no-elr"} {
		e := newRecoveryEnv(t, features)
		e.do("create t assign0=1", "dead brokers=1")
		e.start(1)
		topic, _ := e.img.Topic("t")
		if p, _ := topic.Partition(0); p.Leader != 1 || !p.Recovering {
			t.Errorf("features %q: %+v", features, p)
		}
	}
}

func TestElectionPassesAWithdrawnReplicaThatHoldsNoMore(t *testing.T) {
	for offset, leader := range map[int64]int32{20: 3, 21: -1} {
		e := newRecoveryEnv(t, "")
		e.do(createThree, killAll)
		e.holds(1, 1, offset)
		e.holds(2, 1, 10)
		e.holds(3, 1, 20)
		e.start(1, 2, 3)
		e.withdraw(1)
		e.expect(longMs, leader)
	}
}

func TestUncleanElectionAmongDamagedReplicasTakesTheFurthest(t *testing.T) {
	for furthest := int32(1); furthest <= 3; furthest++ {
		e := newRecoveryEnv(t, "")
		e.do(createThree, killAll)
		for broker := int32(1); broker <= 3; broker++ {
			end := logend.End{Epoch: 1, Offset: 10}
			if broker == furthest {
				end.Offset = 20
			}
			e.logs[broker] = logend.Report{End: end, Err: kerr.KafkaStorageError, Damaged: true}
		}
		e.start(1, 2, 3)
		e.expect(longMs, -1)
		e.do("elect unclean t-0")
		e.expect(0, furthest)
	}
}
