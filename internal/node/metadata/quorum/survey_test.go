package quorum

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
)

// unequalDisks plays brokers whose replicas all are in /full, which has no space for another.
type unequalDisks struct {
	node      *Node
	code      int16 // of the responses to requests for a disk
	failure   error // instead of those responses
	requested atomic.Int32
	wasLate   atomic.Bool
}

func (d *unequalDisks) ask(b *image.Broker, req kmsg.Request, done func(kmsg.Response, error)) {
	switch res := req.ResponseKind().(type) {
	case *kmsg.DescribeLogDirsResponse:
		res.Dirs = []kmsg.DescribeLogDirsResponseDir{
			{Dir: "/full", TotalBytes: 1e9, UsableBytes: 1}, {Dir: "/empty", TotalBytes: 1e9, UsableBytes: 1e9},
		}
		if b.ID == 11 {
			sizes := []kmsg.DescribeLogDirsResponseDirTopicPartition{
				{Partition: 0, Size: 1e8}, {Partition: 1, Size: 1e8},
			}
			res.Dirs[0].Topics = []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "t", Partitions: sizes}}
		}
		go done(res, nil)
	case *kmsg.AlterReplicaLogDirsResponse:
		if b.ID == 12 && req.(*kmsg.AlterReplicaLogDirsRequest).Dirs[0].Dir == "/empty" {
			d.requested.Add(1)
		}
		rows := []kmsg.AlterReplicaLogDirsResponseTopicPartition{{ErrorCode: d.code}}
		res.Topics = []kmsg.AlterReplicaLogDirsResponseTopic{{Topic: "t", Partitions: rows}}
		time.AfterFunc(5*time.Second, func() {
			d.wasLate.Store(d.wasLate.Load() || d.hasStarted())
			done(res, d.failure)
		})
	}
}

func (d *unequalDisks) hasStarted() bool { return d.node.Images().Image().NumReplicasOn(12) > 0 }

// enableBalancing gives the active controller a core that balances, and connections to the brokers.
func (d *unequalDisks) enableBalancing(t *testing.T) {
	const file = "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\n"
	static, _, err := config.Load("test", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	n := d.node
	replaceCore := func(s controller.Step) controller.Result {
		n.o.AskBroker = d.ask
		*n.o.Core = *controller.New(controller.Options{
			NodeID: 1, ClusterID: cluster, SessionTimeoutMs: time.Hour.Milliseconds(), Config: NewConfigRules(static),
			Supported: []image.FeatureRange{{Name: image.FeatureMetadata, Min: 7, Max: image.MetadataLatest}},
			Balancer: controller.BalancerOptions{
				Enabled: true, IntervalMs: 1000, SettleMs: 1000, DeadMs: -1, Rate: 1e6,
			},
		})
		return n.o.Core.Activate(s)
	}
	n.machine.Submit("Activate", n.write(replaceCore), func(_ any, err error) {
		if err != nil {
			t.Error(err)
		}
	})
}

// startCrowded returns a controller with the brokers 11 and 12. Both partitions of topic t are on the first.
func startCrowded(t *testing.T, w *netw) *member {
	w.voters = 1
	m := leader(t, w.start(1, cluster, newDisk(t)))
	do := func(req kmsg.Request) kmsg.Response {
		res, err := m.Do(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		return res
	}
	for _, id := range []int32{11, 12} {
		beat := kmsg.NewPtrBrokerHeartbeatRequest()
		beat.BrokerID, beat.BrokerEpoch = id, do(registration(id)).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
		beat.CurrentMetadataOffset = beat.BrokerEpoch
		do(beat)
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: -1, ReplicationFactor: -1}}
	create.Topics[0].ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{
		{Partition: 0, Replicas: []int32{11}}, {Partition: 1, Replicas: []int32{11}},
	}
	isRefused := func(r kmsg.CreateTopicsResponseTopic) bool { return r.ErrorCode != 0 }
	if topics := do(create).(*kmsg.CreateTopicsResponse).Topics; slices.ContainsFunc(topics, isRefused) {
		t.Fatalf("%+v", topics)
	}
	return m
}

func TestMovesStartOnlyAfterTheirDisksAreGranted(t *testing.T) {
	for name, c := range map[string]struct {
		code    int16
		failure error
		starts  bool
	}{
		"granted":                 {starts: true},
		"granted by Apache Kafka": {code: kerr.ReplicaNotAvailable.Code, starts: true},
		"refused":                 {code: kerr.KafkaStorageError.Code},
		"unanswered":              {failure: errors.New("no response")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newNet(t)
				m := startCrowded(t, w)
				defer w.stop(m)
				d := &unequalDisks{node: m.Node, code: c.code, failure: c.failure}
				d.enableBalancing(t)
				time.Sleep(time.Minute) // synctest's clock
				if d.requested.Load() == 0 || d.wasLate.Load() || d.hasStarted() != c.starts {
					t.Errorf("%d requests for the empty disk; a move began before the response: %t, and at all: %t",
						d.requested.Load(), d.wasLate.Load(), d.hasStarted())
				}
			})
		})
	}
}
