package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func TestBalancingSkewedTraffic(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	balanceSkewedTraffic(t, testnode.Ours)
}

func TestBalancingSkewedTrafficApacheKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	balanceSkewedTraffic(t, testnode.Apache)
}

// balanceSkewedTraffic adds a fourth broker to 60 equal partitions, of which six take 80 % of the writes.
func balanceSkewedTraffic(t *testing.T, system testnode.System) {
	members := testnode.Nodes(4, testnode.Member{System: system, Roles: testnode.BrokerOnly})
	members[0].Roles = testnode.Both
	s := hire(t, testnode.ClusterOptions{Members: members, Props: balancingProps()})
	s.Start(t)
	var replicas [][]int32
	var stored, batchBytes []int
	for p := range int32(60) {
		replicas = append(replicas, []int32{p%3 + 1, (p+1)%3 + 1, (p+2)%3 + 1})
		stored, batchBytes = append(stored, 500_000), append(batchBytes, 100)
	}
	for _, p := range []int{3, 6, 16, 34, 17, 59} {
		batchBytes[p] = 3600
	}
	s.place(t, "stock", replicas)
	c := s.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100*time.Millisecond))
	if err := writeBatches(t.Context(), c, stored); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	wrote := make(chan struct{})
	writer.Go(func() {
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
			if err := writeBatches(ctx, c, batchBytes); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
			select {
			case wrote <- struct{}{}:
			default:
			}
		}
	})

	if plan := s.requireWeir(t, "rebalance --sample 0", 0, "partitions change"); strings.Contains(plan, "TRAFFIC") {
		t.Errorf("--sample 0 weighs traffic:\n%s", plan)
	}
	s.requireWeir(t, "rebalance --sample 1s --throttle 10kB/s", 0, "may never catch up with stock-")
	t.Log("\n" + s.requireWeir(t, "rebalance --execute", 0, "TRAFFIC"))
	list, err := s.look(t.Context(), "stock")
	if err != nil {
		t.Fatal(err)
	}
	var led, written [4]float64 // percent
	for _, p := range list {
		share := float64(batchBytes[p.Partition]) / 270
		led[p.Leader-1] += share
		for _, id := range p.Replicas {
			written[id-1] += share / 3
		}
	}
	// At best, the busiest broker leads two of the six and nothing else, and the writes are even.
	if slices.Max(led[:]) > 80.0/3+5 || slices.Max(written[:]) > 25+5 {
		t.Errorf("the brokers lead %.0f %% of the traffic, and have %.0f %% of the writes", led, written)
	}
	// The load is steady again once the producer has found the new leaders. The first round may precede the moves.
	<-wrote
	<-wrote
	s.requireWeir(t, "rebalance", 0, "nothing to move")
	s.awaitThrottles(t, 0)
}

// writeBatches writes a batch of about the given size to each partition.
func writeBatches(ctx context.Context, c *kgo.Client, sizes []int) error {
	const overhead = 68
	var records []*kgo.Record
	for p, size := range sizes {
		records = append(records, &kgo.Record{Topic: "stock", Partition: int32(p), Value: make([]byte, size-overhead)})
	}
	return c.ProduceSync(ctx, records...).FirstErr()
}
