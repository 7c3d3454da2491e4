package fixes

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

func TestFragileTopics(t *testing.T) {
	r := startBrokers(t, 3, "offsets.topic.replication.factor=1")
	r.Topic("t", "1", "min.insync.replicas=1", "unclean.leader.election.enable=true")
	r.Follow(advice.Step{Finding: "one replica only: __consumer_offsets", Fix: "give each partition"})
	r.Follow(advice.Step{Finding: "one replica only: t", Fix: "give each partition"})
	r.Follow(advice.Step{Finding: "min.insync.replicas=1 with three replicas", Fix: "raise min.insync.replicas to 2"})
	r.Follow(advice.Step{Finding: "t lets replicas lead that lack records", Fix: "wait for a replica"})
}

func TestHangingTransaction(t *testing.T) {
	r := startBrokers(t, 1, "transaction.partition.verification.enable=false")
	r.Topic("t", "1")
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = 77_000, 3, 0, true
	b := batch.NewBuilder(o)
	b.Append(time.Now().Add(-time.Hour).UnixMilli(), nil, []byte("hangs"), nil)
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks, req.TimeoutMillis = new("nobody"), -1, 10_000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}}}
	res, err := req.RequestWith(t.Context(), r.Client(t, kgo.MaxVersions(kversion.V3_8_0())).Broker(1))
	if err != nil || kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode) != nil {
		t.Fatal(res, err)
	}
	r.Follow(advice.Step{Finding: "t-0 has a hanging transaction", Fix: "abort the transaction"})
}

func TestStrayFolder(t *testing.T) {
	r := startBrokers(t, 1)
	r.Topic("t", "1")
	n := r.Node(1)
	n.Stop(t)
	r.Run(fmt.Sprintf("cd %s && cp -r t-0 t-7", n.LogDirs[0]))
	n.Start(t)
	r.Follow(advice.Step{Finding: "stray folder", Fix: "read this folder", Prints: "payload: record-9", After: func() {
		r.Run(fmt.Sprintf("rm -r %s/t-7.*-stray", n.LogDirs[0]))
	}})
}

func TestUnsafeListOfRemoteSegments(t *testing.T) {
	r := startBrokers(t, 1, "weir.remote.storage.url=file://"+testnode.TempDir(t))
	r.Run("weir topics $S --create --topic __remote_log_metadata --config retention.ms=3600000")
	r.Topic("t", "1", "remote.storage.enable=true")
	r.Follow(advice.Step{Finding: "can lose the list of remote segments", Fix: "correct them"})
}
