package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// The paused leader is also the active controller, so its own heartbeats succeed when it continues.
func TestReplacedLeaderDoesNotAcknowledgeAlone(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	c.Start(t)
	old := c.Node(c.WaitLeader(t, testnode.Patience, -1).Leader)
	other := old.ID%3 + 1
	s := &cast{Cluster: c, client: c.Client(t, prompt...)}
	s.admin = kadm.NewClient(s.client)
	s.place(t, "events", [][]int32{{old.ID, other, other%3 + 1}})
	s.must(t, "events", "before", acksOne...)

	conn := dial(t, old.Addr)
	old.Pause(t)
	testnode.Until(t, testnode.Patience, "a failover", func() error {
		p, err := s.told(t.Context(), other, "events")
		if err != nil || p.Leader < 0 || p.Leader == old.ID {
			return errors.Join(err, errors.New("there is no new leader"))
		}
		return nil
	})
	readResult := sendRecord(t, conn, "events", "x", 1)
	old.Signal(t, syscall.SIGCONT)
	if err := readResult(); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("a write that arrived during the pause got %v", err)
	}
}

// The followers stop, and the only node that is left loses its disk.
func TestLastReplicaAcknowledgesNothingWithAcksOne(t *testing.T) {
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	s.place(t, "t", [][]int32{{2, 3, 4}}, "min.insync.replicas=2")
	s.must(t, "t", "kept", acksOne...)
	s.Node(3).Stop(t)
	s.Node(4).Stop(t)
	s.until(t, testnode.Patience, "t", "one is in sync", func(p kadm.PartitionDetail) bool { return len(p.ISR) == 1 })
	if err := sendRecord(t, dial(t, s.Node(2).Addr), "t", "alone", 1)(); !errors.Is(err, kerr.NotEnoughReplicas) {
		t.Errorf("a write to the last replica got %v", err)
	}
	s.Node(2).Kill(t)
	s.Node(2).Wipe(t)
	startTogether(t, s.Node(2), s.Node(3), s.Node(4))
	s.full(t, "t")
	s.expectValues(t, "t", "kept")
}

// A producer without idempotence repeats each refused write, so a former leader must refuse none that is stored.
func TestPlannedChangesOfLeaderStoreNothingTwice(t *testing.T) {
	t.Parallel()
	testPlannedChanges(t, testnode.Ours)
}

func TestPlannedChangesStoreNothingTwiceWithKafkaAsSuccessor(t *testing.T) {
	testnode.NeedsInterop(t)
	testPlannedChanges(t, testnode.Apache)
}

// testPlannedChanges takes the leadership from broker 2 by an election, a move of its replica and a shutdown.
func testPlannedChanges(t *testing.T, successor testnode.System) {
	s := hire(t, testnode.ClusterOptions{
		Members: []testnode.Member{
			controllerOnly, brokerOnly, {Roles: testnode.BrokerOnly, System: successor}, brokerOnly,
		},
		Props: map[string]string{"replica.lag.time.max.ms": "600000"}, // so a cut shrinks no ISR
		Wired: true,
	})
	s.Start(t)
	s.place(t, "t", [][]int32{{2, 3, 4}}, "min.insync.replicas=2")
	reassign := func(replicas ...int32) {
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("t", 0, replicas)
		results, err := s.admin.AlterPartitionAssignments(t.Context(), move)
		noError(t, errors.Join(err, results.Error()))
		s.until(t, testnode.Patience, "t", "the move has ended", func(p kadm.PartitionDetail) bool {
			return slices.Equal(p.Replicas, replicas) && len(p.ISR) == len(replicas)
		})
		_, err = s.admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil)
		noError(t, err)
		s.until(t, testnode.Patience, "t", "the first replica leads", func(p kadm.PartitionDetail) bool {
			return p.Leader == replicas[0]
		})
	}
	var acknowledged []string
	for i, change := range []func(){
		func() { reassign(3, 2, 4) }, func() { reassign(3, 4) }, func() { s.Node(2).Stop(t) },
	} {
		reassign(2, 3, 4)
		value := fmt.Sprint("waiting ", i)
		s.must(t, "t", "committed")
		s.Wires.Cut(2, 4) // only the successor can commit the next write
		readResult := sendRecord(t, dial(t, s.Node(2).Addr), "t", value, 1)
		testnode.Until(t, testnode.Patience, "the successor has the record", func() error {
			stored, err := batches(s.Node(3), "t", 0)
			if !bytes.Contains(stored, []byte(value)) {
				return errors.Join(err, errors.New("it has not"))
			}
			return nil
		})
		change()
		if err := readResult(); err != nil {
			t.Errorf("change %d: the write got %v", i, err)
		}
		s.Wires.HealAll()
		acknowledged = append(acknowledged, "committed", value)
	}
	s.expectValues(t, "t", acknowledged...)
}

// leaveUncommitted stores a record on a leader that cannot commit it.
func (s *cast) leaveUncommitted(t *testing.T, node int32, topic, value string) {
	t.Helper()
	if err := sendRecord(t, dial(t, s.Node(node).Addr), topic, value, -1)(); !errors.Is(err, kerr.RequestTimedOut) {
		t.Fatalf("a write that cannot be committed got %v", err)
	}
}

// sendRecord sends a record with a timeout of 0.
func sendRecord(t *testing.T, conn net.Conn, topic, value string, acks int16) (readResult func() error) {
	t.Helper()
	req := &kmsg.ProduceRequest{Version: 7, Acks: acks, Topics: []kmsg.ProduceRequestTopic{{
		Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: someBatch(value)}},
	}}}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		t.Fatal(err)
	}
	return func() error {
		if err := conn.SetReadDeadline(time.Now().Add(testnode.Patience)); err != nil {
			return err
		}
		var header struct{ Size, CorrelationID int32 }
		if err := binary.Read(conn, binary.BigEndian, &header); err != nil {
			return err
		}
		body, err := io.ReadAll(io.LimitReader(conn, int64(header.Size)-4))
		if err != nil {
			return err
		}
		res := kmsg.ProduceResponse{Version: req.Version}
		if err := res.ReadFrom(body); err != nil {
			return err
		}
		return kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
	}
}
