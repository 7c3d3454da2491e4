package cluster

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
	"weir/test/harness/testseed"
)

// TestPowerCuts cuts the power of a whole cluster under load. One or two nodes lose a random part of what they had not synced, and
// the nodes start in random order. Every acknowledged record that some disk still held must be served at its offset.
func TestPowerCuts(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	const topic, partitions = "power", 3
	random := rand.New(rand.NewPCG(testseed.First(t), 0))
	s := startTrio(t, false)
	s.place(t, topic, [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, "min.insync.replicas=2", "weir.sync.enable=false")
	var held []*kgo.Record
	for round := range testnode.Rounds(2, 50) {
		awaitLogs(t, s, topic, partitions)
		synced := map[string]int64{} // recovery may have synced everything from earlier rounds
		for _, n := range s.Nodes {
			for p := range partitions {
				synced[firstSegment(n, topic, p)] = int64(len(readWhole(t, firstSegment(n, topic, p))))
			}
		}
		acked := produceUntilPowerCut(t, s, topic, partitions, round)
		short, order, lastIsLate := random.Perm(3)[:1+random.IntN(2)], random.Perm(3), random.IntN(3) > 0
		if round == 0 { // the worst case is always among the rounds
			short, lastIsLate = order[1:], true
		}
		t.Logf("round %d: node indexes %v lose their tails, start order %v, last is late: %v",
			round, short, order, lastIsLate)
		var disks []byte
		for i, n := range s.Nodes {
			for p := range partitions {
				path := firstSegment(n, topic, p)
				if slices.Contains(short, i) {
					unsynced := int64(len(readWhole(t, path))) - synced[path]
					noError(t, os.Truncate(path, synced[path]+int64(random.Float64()*float64(unsynced))))
				}
				disks = append(disks, readWhole(t, path)[synced[path]:]...)
			}
		}
		// A batch holds one record, which ends with its value and a header count of zero.
		acked = slices.DeleteFunc(acked, func(r *kgo.Record) bool { return !bytes.Contains(disks, append(slices.Clone(r.Value), 0)) })
		if held = append(held, acked...); len(acked) == 0 {
			t.Fatal("no disk holds an acknowledged record of this round")
		}
		nodes := []*testnode.Node{s.Nodes[order[0]], s.Nodes[order[1]], s.Nodes[order[2]]}
		if lastIsLate {
			startTogether(t, nodes[:2]...)
			nodes = nodes[2:]
		}
		startTogether(t, nodes...)
		s.full(t, topic)
		testnode.Until(t, testnode.Patience, "every record that a disk held", func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			got, err := readTopic(ctx, nodes[0].Addr, topic)
			if err != nil {
				return err
			}
			for _, r := range held {
				if have := got[r.Partition]; r.Offset >= int64(len(have)) || have[r.Offset] != string(r.Value) {
					return fmt.Errorf("%q at offset %d is lost; the partition ends at %d", r.Value, r.Offset, len(have))
				}
			}
			return nil
		})
		s.equal(t, topic, partitions)
	}
}

// produceUntilPowerCut writes to every partition, cuts the power meanwhile, and returns the acknowledged records.
func produceUntilPowerCut(t *testing.T, s *cast, topic string, partitions int32, round int) []*kgo.Record {
	t.Helper()
	const atLeast = 30
	client, err := kgo.NewClient(append(slices.Clone(prompt), kgo.SeedBrokers(s.seeds()...), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	noError(t, err)
	acked, enough := make([][]*kgo.Record, partitions), make(chan struct{}, partitions)
	var writers sync.WaitGroup
	stop := sync.OnceFunc(func() { client.Close(); writers.Wait() })
	defer stop()
	for p := range partitions {
		writers.Go(func() {
			for i := 0; ; i++ {
				r := &kgo.Record{Topic: topic, Partition: p, Value: fmt.Appendf(nil, "round %d partition %d record %d", round, p, i)}
				if client.ProduceSync(t.Context(), r).FirstErr() != nil {
					return
				}
				if acked[p] = append(acked[p], r); i == atLeast {
					enough <- struct{}{}
				}
			}
		})
	}
	for range partitions {
		select {
		case <-enough:
		case <-time.After(testnode.Patience):
			t.Fatal("a partition accepts no records")
		}
	}
	cutPower(t, s.Nodes...)
	stop()
	return slices.Concat(acked...)
}

// cutPower ends the nodes so that none sees another die, and removes the hint that a reboot invalidates.
func cutPower(t *testing.T, nodes ...*testnode.Node) {
	t.Helper()
	for _, n := range nodes {
		n.Pause(t)
	}
	for _, n := range nodes {
		n.Kill(t)
		noError(t, os.RemoveAll(filepath.Join(n.LogDirs[0], ".weir-holders")))
	}
}

func startTrio(t *testing.T, dynamicVoters bool) *cast {
	t.Helper()
	s := hire(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Dynamic: dynamicVoters,
		Props:   map[string]string{"broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "200"},
	})
	s.Start(t)
	return s
}

func startTogether(t *testing.T, nodes ...*testnode.Node) {
	t.Helper()
	for _, n := range nodes {
		n.Launch(t)
	}
	for _, n := range nodes {
		n.WaitReady(t)
	}
}

func firstSegment(n *testnode.Node, topic string, partition int) string {
	return filepath.Join(n.LogDirs[0], fmt.Sprintf("%s-%d", topic, partition), "00000000000000000000.log")
}

func readWhole(t *testing.T, path string) []byte {
	t.Helper()
	raw, err := os.ReadFile(path)
	noError(t, err)
	return raw
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// awaitLogs waits until every node has created its logs, which a new topic's full ISR does not prove.
func awaitLogs(t *testing.T, s *cast, topic string, partitions int) {
	t.Helper()
	for _, n := range s.Nodes {
		for p := range partitions {
			testnode.Until(t, testnode.Patience, "the first segment", func() error {
				_, err := os.Stat(firstSegment(n, topic, p))
				return err
			})
		}
	}
}
