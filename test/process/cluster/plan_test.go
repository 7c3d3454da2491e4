package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// bytesByLeader counts the batches that each of four brokers has acknowledged.
type bytesByLeader [5]atomic.Int64

func (b *bytesByLeader) OnProduceBatchWritten(
	leader kgo.BrokerMetadata, _ string, _ int32, batch kgo.ProduceBatchMetrics,
) {
	b[leader.NodeID].Add(int64(batch.CompressedBytes))
}

// measureRates returns the bytes per second of each broker.
func (b *bytesByLeader) measureRates(length time.Duration) (rates []float64) {
	start := time.Now()
	for i := range b {
		b[i].Store(0)
	}
	<-time.After(length)
	for i := range b {
		rates = append(rates, float64(b[i].Load())/time.Since(start).Seconds())
	}
	return rates
}

// unevenRate is the bytes per second of startUnevenWrites, with the batches' headers.
const unevenRate = 20 * (34_500 + 12*70)

func isNear(got, want, tolerance float64) bool { return math.Abs(got-want) <= tolerance*want }

// awaitSteadyRates returns the brokers' rates once the producer has no backlog.
func (b *bytesByLeader) awaitSteadyRates(t *testing.T) (rates []float64) {
	rates = b.measureRates(time.Second)
	testnode.Until(t, 2*time.Minute, "steady writes", func() error {
		before := slices.Max(rates)
		rates = b.measureRates(2 * time.Second)
		var sum float64
		for _, rate := range rates {
			sum += rate
		}
		if !isNear(sum, unevenRate, 0.05) || !isNear(before, slices.Max(rates), 0.1) {
			return fmt.Errorf("the brokers take %.0f", rates[1:])
		}
		return nil
	})
	return rates
}

// startUnevenWrites writes to topics whose partitions receive between 10 and 300 kB/s.
func startUnevenWrites(t *testing.T, c *testnode.Cluster, counts *bytesByLeader) (stop func()) {
	var records []kgo.Record
	for topic, sizes := range map[string][]int{
		"hot": {15_000, 5000, 2250}, "warm": {2000, 3000, 1000, 1500, 2500}, "cool": {500, 500, 750, 500},
	} {
		testnode.Until(t, time.Minute, "the topic", func() error {
			settings := map[string]*string{"min.insync.replicas": new("2"), "retention.ms": new("600000")}
			_, err := c.Node(1).Admin(t).CreateTopic(t.Context(), int32(len(sizes)), 3, settings, topic)
			return err
		})
		for i, size := range sizes {
			records = append(records, kgo.Record{Topic: topic, Partition: int32(i), Value: make([]byte, size)})
		}
	}
	producer := c.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.WithHooks(counts),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond))
	for _, r := range records {
		if err := producer.ProduceSync(t.Context(), &r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		const interval = 50 * time.Millisecond
		for due := time.Now(); ctx.Err() == nil; due = due.Add(interval) {
			<-time.After(time.Until(due))
			for _, r := range records {
				producer.Produce(ctx, &r, nil)
			}
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

type plannedLoss struct {
	Zone            string
	Brokers         []int32
	WritesGoOn      string
	BusiestSurvivor struct {
		Broker                                    int32
		BytesPerSecondBefore, BytesPerSecondAfter float64
	}
}

func TestPlanPredictsTheBusiestSurvivor(t *testing.T) {
	testnode.SkipIfShort(t)
	for _, system := range []testnode.System{testnode.Ours, testnode.Apache} {
		t.Run(string(system), func(t *testing.T) {
			if system == testnode.Apache {
				testnode.NeedsInterop(t)
			}
			t.Parallel()
			checkPlanAgainstKill(t, system)
		})
	}
}

func checkPlanAgainstKill(t *testing.T, system testnode.System) {
	members := testnode.Nodes(4, testnode.Member{System: system})
	members[3].Roles = testnode.BrokerOnly
	for i, zone := range []string{"a", "b", "c", "a"} {
		members[i].Props = map[string]string{"broker.rack": zone}
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members})
	c.Start(t)
	var counts bytesByLeader
	defer startUnevenWrites(t, c, &counts)()
	var out testnode.Output
	var plans []struct {
		Total              struct{ BytesPerSecond float64 }
		ReadBytesPerSecond *float64
		Losses             []plannedLoss
	}
	testnode.Until(t, 2*time.Minute, "a sample in which the producer keeps up", func() error {
		out = testnode.Weir(t, "", "plan", "-b", c.Node(1).Addr, "--sample", "3s", "-o", "json")
		if err := json.Unmarshal([]byte(out.Stdout), &plans); err != nil || len(plans[0].Losses) != 4+3 {
			t.Fatalf("%v: %+v", err, out)
		}
		if rate := plans[0].Total.BytesPerSecond; !isNear(rate, unevenRate, 0.05) {
			return fmt.Errorf("the plan has measured %.0f", rate)
		}
		return nil
	})
	if (plans[0].ReadBytesPerSecond == nil) != (system == testnode.Apache) {
		t.Errorf("only Weir reports reads: %s", out.Stdout)
	}
	// This is the broker whose loss adds most to the busiest survivor.
	gain := func(l plannedLoss) float64 {
		return l.BusiestSurvivor.BytesPerSecondAfter - l.BusiestSurvivor.BytesPerSecondBefore
	}
	single := slices.DeleteFunc(plans[0].Losses, func(l plannedLoss) bool { return l.Zone != "" })
	loss := slices.MaxFunc(single, func(a, b plannedLoss) int { return int(gain(a) - gain(b)) })
	if loss.WritesGoOn != "yes" {
		t.Fatal(out.Stdout)
	}
	c.Node(loss.Brokers[0]).Kill(t)
	predicted := loss.BusiestSurvivor
	rates := counts.awaitSteadyRates(t)
	t.Logf("without broker %d: predicted %+v, measured %.0f", loss.Brokers[0], predicted, rates[1:])
	for _, rate := range []float64{rates[predicted.Broker], slices.Max(rates)} {
		if !isNear(predicted.BytesPerSecondAfter, rate, 0.15) {
			t.Error("the prediction is off by more than 15 %")
		}
	}
	out = testnode.Weir(t, "", "plan", "-b", c.Node(predicted.Broker).Addr, "--sample", "1s")
	if want := fmt.Sprintf("the disks of broker %d: down", loss.Brokers[0]); !strings.Contains(out.Stdout, want) {
		t.Errorf("%+v", out)
	}
}

func TestPlanNeedsOnlyRightsToDescribe(t *testing.T) {
	t.Parallel()
	security := &testnode.Security{Users: []string{"reader", "app"}}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{}}, Security: security})
	c.Start(t)
	adm := c.Node(1).Admin(t)
	if _, err := adm.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:reader").Clusters().Topics("*").Operations(kadm.OpDescribe, kadm.OpDescribeConfigs),
		kadm.NewACLs().Allow("User:app").Topics("orders").Operations(kadm.OpDescribe),
	} {
		if _, err := adm.CreateACLs(t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
			t.Fatal(err)
		}
	}
	for user, lacksRights := range map[string]bool{"reader": false, "app": true} {
		settings := c.Secured.ClientProperties(user)
		testnode.Until(t, 30*time.Second, "the plan of "+user, func() error {
			out := testnode.Weir(t, "", "plan", "-b", c.Node(1).Addr, "--command-config", settings, "--sample", "1s")
			for _, text := range []string{"needs DESCRIBE on", "needs DESCRIBE_CONFIGS on", "writes not measured"} {
				if out.Code != 0 || strings.Contains(out.Stdout, text) != lacksRights {
					return fmt.Errorf("%q: %+v", text, out)
				}
			}
			return nil
		})
	}
}
