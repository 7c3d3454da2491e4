package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const replayTopic = "replay"

// startReplay gives broker 2 the only replica of a topic whose records are dated a month ago.
func startReplay(t *testing.T, third testnode.System) *cast {
	s := hire(t, testnode.ClusterOptions{
		Members: []testnode.Member{
			controllerOnly, {Roles: testnode.BrokerOnly, LogDirs: 2}, {Roles: testnode.BrokerOnly, System: third},
		},
		Props: map[string]string{"log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0"},
	})
	s.Start(t)
	s.place(t, replayTopic, [][]int32{{2}})
	for range 3 {
		record := &kgo.Record{Topic: replayTopic, Timestamp: time.Now().AddDate(0, -1, 0)}
		noError(t, s.client.ProduceSync(t.Context(), record).FirstErr())
	}
	return s
}

func (s *cast) moveReplay(t *testing.T, broker int32) {
	t.Helper()
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign(replayTopic, 0, []int32{broker})
	results, err := s.admin.AlterPartitionAssignments(t.Context(), move)
	noError(t, errors.Join(err, results.Error()))
	s.until(t, testnode.Patience, replayTopic, "the move has ended", func(p kadm.PartitionDetail) bool {
		return slices.Equal(p.Replicas, []int32{broker}) && p.Leader == broker
	})
}

// findArrival returns the log directory of the replay's first segment on a node, and that file's time.
func findArrival(t *testing.T, n *testnode.Node) (dir string, ms int64) {
	t.Helper()
	for _, dir := range n.LogDirs {
		if info, err := os.Stat(filepath.Join(dir, replayTopic+"-0", "00000000000000000000.log")); err == nil {
			return dir, info.ModTime().UnixMilli()
		}
	}
	t.Fatalf("node %d lacks the replayed records", n.ID)
	return "", 0
}

func (s *cast) awaitPurge(t *testing.T, topic string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "retention has run on "+topic, func() error {
		starts, err := s.admin.ListStartOffsets(t.Context(), topic)
		if start, _ := starts.Lookup(topic, 0); err != nil || start.Offset <= 0 {
			return fmt.Errorf("it starts at %d: %w", start.Offset, errors.Join(err, start.Err))
		}
		return nil
	})
}

func TestReplayKeepsItsArrival(t *testing.T) {
	t.Parallel()
	s := startReplay(t, testnode.Ours)
	first := s.Node(2)
	dir, want := findArrival(t, first)
	check := func(after string, n *testnode.Node) {
		t.Helper()
		witness := "after-" + after
		s.place(t, witness, [][]int32{{n.ID}}, "retention.ms=1")
		noError(t, s.client.ProduceSync(t.Context(), &kgo.Record{Topic: witness}).FirstErr())
		s.awaitPurge(t, witness)
		if _, got := findArrival(t, n); got != want {
			t.Fatalf("the %s has changed the arrival by %d ms", after, got-want)
		}
	}
	first.Kill(t)
	first.Start(t)
	check("kill", first)
	moveTo(t, first, replayTopic, 1, first.LogDirs[1-slices.Index(first.LogDirs, dir)])
	check("disk-move", first)
	s.moveReplay(t, 3)
	check("broker-move", s.Node(3))

	lower := []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}
	_, err := s.admin.AlterTopicConfigs(t.Context(), lower, replayTopic)
	noError(t, err)
	s.awaitPurge(t, replayTopic)
}

func TestKafkaFollowerSkipsTheArrival(t *testing.T) {
	testnode.NeedsInterop(t)
	s := startReplay(t, testnode.Apache)
	s.moveReplay(t, 3)
	s.awaitPurge(t, replayTopic) // Apache Kafka goes by the timestamps
}
