package cluster

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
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
	var successor *testnode.Node
	testnode.Until(t, testnode.Patience, "a failover", func() error {
		p, err := s.told(t.Context(), other, "events")
		if err != nil || p.Leader < 0 || p.Leader == old.ID {
			return errors.Join(err, errors.New("there is no new leader"))
		}
		successor = c.Node(p.Leader)
		return nil
	})
	readResult := sendWithAcksOne(t, conn)
	old.Signal(t, syscall.SIGCONT)
	if err := readResult(); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("a write that arrived during the pause got %v", err)
	}

	// Without a quorum no leader is replaced, so writes go on although a member of the ISR is dead.
	old.Kill(t)
	for _, n := range c.Nodes {
		if n != old && n != successor {
			n.Kill(t)
		}
	}
	conn = dial(t, successor.Addr)
	for range 10 {
		time.Sleep(100 * time.Millisecond) // together longer than a permit
		if err := sendWithAcksOne(t, conn)(); err != nil {
			t.Fatalf("a write without a quorum got %v", err)
		}
	}
}

// sendWithAcksOne sends a record with a timeout of 0.
func sendWithAcksOne(t *testing.T, conn net.Conn) (readResult func() error) {
	t.Helper()
	req := &kmsg.ProduceRequest{Version: 7, Acks: 1, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "events", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: someBatch("x")}},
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
