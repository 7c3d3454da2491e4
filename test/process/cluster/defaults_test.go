package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// hireWithDefaults formats brokers 1 to 3 and controller 4, whose files say nothing about replication.
func hireWithDefaults(t *testing.T) *cast {
	t.Helper()
	brokers := testnode.Nodes(3, testnode.Member{Roles: testnode.BrokerOnly})
	return hire(t, testnode.ClusterOptions{
		Members: append(brokers, testnode.Member{Roles: testnode.ControllerOnly}),
		Props:   map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"},
		Unset: []string{
			"min.insync.replicas", "offsets.topic.replication.factor",
			"transaction.state.log.replication.factor", "transaction.state.log.min.isr",
		},
	})
}

func (s *cast) awaitCopies(t *testing.T, topic string, replicas, inSync int) {
	t.Helper()
	s.until(t, 90*time.Second, topic, "its copies", func(p kadm.PartitionDetail) bool {
		return len(p.Replicas) == replicas && len(p.ISR) == inSync
	})
}

func (s *cast) expectWrite(t *testing.T, node int32, topic string, want int16) {
	t.Helper()
	if code, err := s.direct(t, node, topic, "x", -1, 20_000); err != nil || code != want {
		t.Fatalf("a write to %s got %v (%v), want %v", topic, kerr.ErrorForCode(code), err, kerr.ErrorForCode(want))
	}
}

func TestTopicsOutliveADiskByDefault(t *testing.T) {
	t.Parallel()
	s := hireWithDefaults(t)
	s.Start(t)
	s.topic(t, "admin", -1, -1)
	s.requireWeir(t, "topic create command", 0, "")
	topics := []string{"admin", "command", "automatic"}
	for _, topic := range topics {
		s.must(t, topic, "kept", kgo.AllowAutoTopicCreation())
		s.awaitCopies(t, topic, 3, 3)
	}
	victim := s.Node(s.leader(t, "automatic", 0))
	victim.Kill(t)
	victim.Wipe(t)
	victim.Start(t)
	for _, topic := range topics {
		s.awaitCopies(t, topic, 3, 3)
		if got := s.read(t, topic); !slices.Equal(got, []string{"kept"}) {
			t.Errorf("%s holds %q", topic, got)
		}
	}
}

func TestLastReplicaOfThreeRefusesWritesByDefault(t *testing.T) {
	t.Parallel()
	s := hireWithDefaults(t)
	s.Start(t)
	s.place(t, "three", [][]int32{{1, 2, 3}})
	s.place(t, "two", [][]int32{{1, 2}})
	s.place(t, "chosen", [][]int32{{1, 2}}, "min.insync.replicas=2")
	s.place(t, "shrunk", [][]int32{{1, 2, 3}})
	if err := s.move(t, "shrunk", 1, 2); err != nil {
		t.Fatal(err)
	}
	s.Node(3).Stop(t)
	s.Node(2).Stop(t)
	refused := kerr.NotEnoughReplicas.Code
	s.awaitCopies(t, "three", 3, 1)
	for topic, want := range map[string]int16{"three": refused, "two": 0, "chosen": refused, "shrunk": 0} {
		s.expectWrite(t, 1, topic, want)
	}
}

func TestAddingReplicasRefusesNoWrite(t *testing.T) {
	t.Parallel()
	s := hireWithDefaults(t)
	s.Start(t)
	s.place(t, "default", [][]int32{{1}})
	s.place(t, "chosen", [][]int32{{1}}, "min.insync.replicas=2")
	s.Node(2).Stop(t) // so that the copies do not end
	s.Node(3).Stop(t)
	for _, topic := range []string{"default", "chosen"} {
		if err := s.move(t, topic, 1, 2, 3); err != nil {
			t.Fatal(err)
		}
		s.awaitCopies(t, topic, 3, 1)
		s.expectWrite(t, 1, topic, 0)
	}
}

func TestTopicsOfTheFirstBrokerGainReplicas(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := hireWithDefaults(t)
	s.Node(4).Start(t)
	s.Node(1).Start(t)
	s.topic(t, "first", 1, -1)
	s.topic(t, "chosen", 1, 1)
	s.commitSome(t)
	writer := s.Node(1).Client(t, kgo.TransactionalID("writer"))
	if _, _, err := writer.ProducerID(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.Node(2).Start(t)
	s.Node(3).Start(t)
	for _, topic := range []string{"first", "__consumer_offsets", "__transaction_state"} {
		s.awaitCopies(t, topic, 3, 3)
		s.requireWeir(t, "topics --describe --topic "+topic, 0, "min.insync.replicas=2")
	}
	s.awaitCopies(t, "chosen", 1, 1)
}
