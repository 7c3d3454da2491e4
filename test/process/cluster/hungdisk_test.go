package cluster

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// hangRules returns the faults that block every change below a log directory, and every read of its logs.
func hangRules(dir string) (rules []string) {
	for _, op := range []string{"create", "write", "sync", "syncdir", "rename", "remove", "mkdir", "truncate", "read"} {
		rules = append(rules, op+" "+dir+"/* hang", op+" "+dir+"/*/* hang")
	}
	return rules
}

// Each producer writes to all four disks over one connection, and each fetcher copies from and to all four.
func TestHungDiskReleasesOnlyItsReplicas(t *testing.T) {
	t.Parallel()
	const topic, disks, partitions, firstHung = "spread", 4, 12, 9
	s := startHandoverCluster(t, disks)
	n := s.Node(1)
	s.place(t, topic, slices.Repeat([][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, disks), "min.insync.replicas=2")
	s.place(t, "__transaction_state", [][]int32{{1, 2, 3}}, "cleanup.policy=compact")
	moveTo(t, n, "__transaction_state", 1, n.LogDirs[disks-1])
	for i, dir := range slices.Backward(n.LogDirs) { // leaves three partitions on each disk
		moveTo(t, n, topic, int32(3*(i+1)), dir)
	}
	writers := []load.Writer{{}, {TransactionalID: "spread", AbortEvery: 3}}
	running := s.startLoad(t, load.Config{Topic: topic, Partitions: partitions, Writers: writers})
	running.AwaitProgress(t, testnode.Patience)
	before, err := s.look(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	expectOthersUnchanged := func(when string) {
		t.Helper()
		now, err := s.look(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		for i, p := range now[:firstHung] {
			if was := before[i]; p.LeaderEpoch != was.LeaderEpoch || !slices.Equal(p.ISR, was.ISR) {
				t.Errorf("%s, partition %d on a healthy disk has leader %d in epoch %d and ISR %v; want %d, %d and %v",
					when, i, p.Leader, p.LeaderEpoch, p.ISR, was.Leader, was.LeaderEpoch, was.ISR)
			}
		}
	}

	n.Faults(t, hangRules(n.LogDirs[disks-1])...)
	s.until(t, testnode.Patience, topic, "the hung replicas leave their ISRs", func(p kadm.PartitionDetail) bool {
		return p.Partition < firstHung || !slices.Contains(p.ISR, n.ID)
	})
	running.AwaitProgress(t, testnode.Patience)
	expectOthersUnchanged("after the handover")
	// This needs the node to apply metadata, and to keep new logs off that disk.
	s.place(t, "new", slices.Repeat([][]int32{{1, 2, 3}}, 2*disks))
	created := s.burdenOn(t, "new", 2*disks)
	created.AwaitProgress(t, testnode.Patience)
	created.Stop(t)
	expectOthersUnchanged("while the disk hangs")

	n.Faults(t)
	s.awaitReadiness(t, n, http.StatusOK, "ok")
	s.awaitInSync(t, n, topic, partitions)
	running.AwaitProgress(t, testnode.Patience)
	running.end(t)
	expectOthersUnchanged("after its return")
}

// Its client has retried and moved on, so the old records would replace newer ones.
func TestRequestBehindAHungDiskWritesNothingLater(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startHandoverCluster(t, 2)
	n := s.Node(1)
	req := &kmsg.ProduceRequest{Acks: 1, TimeoutMillis: int32(testnode.Patience.Milliseconds())}
	for i, topic := range []string{"hung", "healthy"} {
		s.place(t, topic, [][]int32{{1, 2, 3}})
		moveTo(t, n, topic, 1, n.LogDirs[1-i])
		s.must(t, topic, "first")
		listed, err := s.admin.ListTopics(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(time.Now().UnixMilli(), nil, []byte("stale"), nil)
		req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{
			Topic:      topic,
			TopicID:    listed[topic].ID,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}},
		})
	}

	// Only this request meets the fault, so no handover can precede it.
	n.Faults(t, "write "+n.LogDirs[1]+"/hung-0/*.log hang", "write "+n.LogDirs[1]+"/.weir-probe hang")
	if _, err := s.client.Broker(int(n.ID)).Request(t.Context(), req); err == nil {
		t.Fatal("the request got a response although its disk hangs")
	}
	s.awaitInSync(t, n, "hung", 0)

	// kafka-go would pass a storage error to the application, instead of looking for the new leader.
	req.Topics = req.Topics[:1]
	retried, err := req.RequestWith(t.Context(), s.client.Broker(int(n.ID)))
	if err != nil {
		t.Fatal(err)
	}
	if code := retried.Topics[0].Partitions[0].ErrorCode; code != kerr.NotLeaderForPartition.Code {
		t.Errorf("a retry at the old leader got %v, want NOT_LEADER_OR_FOLLOWER", kerr.ErrorForCode(code))
	}
	n.Faults(t)
	s.awaitInSync(t, n, "hung", 1)
	s.must(t, "healthy", "last")
	if got := s.read(t, "healthy"); len(got) != 2 {
		t.Errorf("the partition on the healthy disk holds %q, want only the first and the last record", got)
	}
}

// The new replicas cannot be created before the hung disk has deleted the old ones.
func TestTopicIsRecreatedWhileItsDiskHangs(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	const topic = "again"
	s := startHandoverCluster(t, 2)
	n := s.Node(1)
	replicas := [][]int32{{1, 2, 3}, {2, 3, 1}}
	moveTo(t, n, "t", 3, n.LogDirs[0])
	s.place(t, topic, replicas)
	moveTo(t, n, topic, 2, n.LogDirs[1])

	n.Faults(t, hangRules(n.LogDirs[1])...)
	if _, err := s.admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	if err := createPlaced(t.Context(), s.client, topic, replicas, nil); err != nil {
		t.Fatal(err)
	}
	s.until(t, testnode.Patience, topic, "the waiting replicas leave their ISRs", func(p kadm.PartitionDetail) bool {
		return !slices.Contains(p.ISR, n.ID)
	})
	running := s.burdenOn(t, topic, 2)
	running.AwaitProgress(t, testnode.Patience)
	s.awaitInSync(t, n, "t", 3)

	n.Faults(t)
	s.awaitInSync(t, n, topic, 2)
	running.end(t)
}
