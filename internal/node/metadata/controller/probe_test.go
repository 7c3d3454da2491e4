package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/logend"
)

// announce sends a report about topic t, with epochs that are outdated by the given amounts.
func (e *recoveryEnv) announce(broker int32, r logend.Report, brokerLag int64, leaderLag int32) {
	b, _ := e.img.Broker(broker)
	topic, _ := e.img.Topic("t")
	p, _ := topic.Partition(0)
	a := logend.Announcement{
		Broker: broker, BrokerEpoch: b.Epoch - brokerLag, Reports: []logend.Report{r},
		Partitions: []logend.Partition{{TopicID: topic.ID, LeaderEpoch: p.LeaderEpoch - leaderLag}},
	}
	if req := a.Request("cluster"); req != nil {
		e.apply(e.core.TakeLogEnds(e.step(), req))
	}
}

func TestAnnouncedLogEndsDecideAnElection(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.do(createThree, killAll)
	e.start(1, 2, 3)
	e.do(allowUnclean)
	e.expect(0, -1)
	best := logend.Report{End: logend.End{Epoch: 1, Offset: 100}}
	e.announce(1, logend.Report{End: logend.End{Epoch: 0, Offset: 500}}, 0, 0)
	e.announce(3, logend.Report{End: logend.End{Epoch: 1, Offset: 99}}, 0, 0)
	for range 8 { // even an unclean election waits for a log that is loading
		e.announce(2, logend.Report{Err: kerr.NotLeaderForPartition}, 0, 0)
		e.expect(e.core.o.SessionTimeoutMs/4, -1)
	}
	e.announce(2, best, 1, 0)
	e.announce(2, best, 0, 1)
	e.announce(2, logend.Report{End: best.End, Err: kerr.KafkaStorageError, Damaged: true}, 0, 0)
	e.expect(0, -1)
	e.announce(2, best, 0, 0)
	e.expect(0, 2)
}
