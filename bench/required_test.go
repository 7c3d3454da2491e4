package bench

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/errgroup"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// requiring is a node whose topics have one partition each.
type requiring struct {
	t    *testing.T
	node *testnode.Node
}

func startRequiring(t *testing.T) requiring {
	newRegistryBench(t)
	n := testnode.New(t, testnode.Options{})
	n.EnableRegistry(t)
	n.Start(t)
	return requiring{t, n}
}

// create makes a topic that checks a schema at a level, or not at all for "". It returns the prefix of its values.
func (r requiring) create(name, level string, s sr.Schema) []byte {
	settings := map[string]*string{}
	if level != "" {
		settings[config.KeyRequireValueSchema], settings[config.KeyValidationLevel] = new("true"), &level
	}
	if _, err := r.node.Admin(r.t).CreateTopic(r.t.Context(), 1, 1, settings, name); err != nil {
		r.t.Fatal(err)
	}
	id, err := r.node.Registry(r.t).RegisterSchema(r.t.Context(), name+"-value", s, -1, -1)
	if err != nil {
		r.t.Fatal(err)
	}
	r.node.WaitLeaders(r.t)
	return binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
}

// connect returns a function that writes one batch over a connection of its own.
func (r requiring) connect() func(topic string, b batch.Batch) error {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12) // it names topics
	broker := r.node.Client(r.t, kgo.MaxVersions(versions)).Broker(int(r.node.ID))
	return func(topic string, b batch.Batch) error {
		req := kmsg.NewPtrProduceRequest()
		req.Topics = []kmsg.ProduceRequestTopic{
			{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}}},
		}
		res, err := req.RequestWith(r.t.Context(), broker)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
	}
}

func buildValues(codec batch.Codec, count int, next func() []byte) batch.Batch {
	o := batch.NewOptions()
	o.Codec = codec
	b := batch.NewBuilder(o)
	for range count {
		b.Append(time.Now().UnixMilli(), nil, next(), nil)
	}
	return b.Build()
}

// measureCPU returns the node's CPU seconds for a number of batches from four connections.
func (r requiring) measureCPU(topic string, b batch.Batch, count int) float64 {
	read := func() float64 {
		seconds, err := cpuSeconds([]int{r.node.PID()})
		if err != nil {
			r.t.Fatal(err)
		}
		return seconds
	}
	const connections = 4
	before := read()
	var writers errgroup.Group
	for range connections {
		write := r.connect()
		writers.Go(func() (err error) {
			for i := 0; i < count/connections && err == nil; i++ {
				err = write(topic, b)
			}
			return err
		})
	}
	if err := writers.Wait(); err != nil {
		r.t.Fatal(err)
	}
	return read() - before
}

func TestRegistryIDCheckCost(t *testing.T) {
	const valueBytes, batchBytes, batches, rounds = 200, 64 << 10, 4000, 5
	r, random, text := startRequiring(t), rand.New(rand.NewPCG(1, 2)), sr.Schema{Schema: `"string"`}
	for codec, limit := range map[batch.Codec]float64{batch.None: 0.10, batch.Lz4: 0.25, batch.Zstd: 0.25} {
		var costs []float64
		for round := range rounds {
			off, on := fmt.Sprintf("%v-%d-off", codec, round), fmt.Sprintf("%v-%d-on", codec, round)
			r.create(off, "", text)
			prefix := r.create(on, "id", text)
			b := buildValues(codec, batchBytes/valueBytes, func() []byte {
				return slices.Concat(prefix, logLine(nil, valueBytes, random))
			})
			topics, seconds := []string{off, on}, map[string]float64{}
			if round%2 == 1 {
				slices.Reverse(topics)
			}
			for _, topic := range topics {
				seconds[topic] = r.measureCPU(topic, b, batches)
			}
			costs = append(costs, seconds[on]/seconds[off]-1)
			if _, err := r.node.Admin(t).DeleteTopics(t.Context(), topics...); err != nil {
				t.Fatal(err)
			}
		}
		cost := median(costs)
		t.Logf("%v: checking ids adds %.1f %% of CPU time (limit %.0f %%); rounds: %.3f",
			codec, 100*cost, 100*limit, costs)
		if cost > limit {
			t.Errorf("%v: checking ids costs too much", codec)
		}
	}
}

// measureP99 returns the latency of a write in each millisecond, in seconds.
func (r requiring) measureP99(topic string, b batch.Batch) float64 {
	write := r.connect()
	var latencies []float64
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); <-ticker.C {
		began := time.Now()
		if err := write(topic, b); err != nil {
			r.t.Fatal(err)
		}
		latencies = append(latencies, time.Since(began).Seconds())
	}
	slices.Sort(latencies)
	return latencies[len(latencies)*99/100]
}

func TestRegistryCheckSparesNeighbours(t *testing.T) {
	r := startRequiring(t)
	prefix := r.create("neighbour", "full", sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"object"}`})
	small := buildValues(batch.None, 1, func() []byte { return append(prefix, `{"item":"tea"}`...) })

	// Each record has as many values as fit into a megabyte, and compresses to almost nothing.
	const size = 1 << 20
	branches := strings.Repeat(`{"type":"object"},`, 8)
	for _, costly := range []struct {
		name    string
		schema  sr.Schema
		payload string
	}{
		{
			"json", sr.Schema{Type: sr.TypeJSON, Schema: `{"items":{"anyOf":[` + branches + `{"minimum":0}]}}`},
			"[" + strings.Repeat("1,", size/2) + "1]",
		},
		{
			"avro", sr.Schema{Schema: `{"type":"array","items":["null","string"]}`},
			string(binary.AppendVarint(nil, size)) + strings.Repeat("\x00", size+1),
		},
		{
			"protobuf", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message M { repeated M m = 1; }`},
			"\x00" + strings.Repeat("\x0a\x00", size/2),
		},
	} {
		value := append(r.create(costly.name, "full", costly.schema), costly.payload...)
		b := buildValues(batch.Zstd, 16, func() []byte { return value })
		var alone, beside []float64
		for range 3 {
			alone = append(alone, r.measureP99("neighbour", small))
			ctx, stop := context.WithCancel(t.Context())
			var sender errgroup.Group
			write := r.connect()
			sender.Go(func() (err error) {
				for ctx.Err() == nil && err == nil {
					err = write(costly.name, b)
				}
				return err
			})
			beside = append(beside, r.measureP99("neighbour", small))
			stop()
			if err := sender.Wait(); err != nil {
				t.Fatal(costly.name, err)
			}
		}
		ratio := median(beside) / median(alone)
		t.Logf("%s: a neighbour's p99 is %.2f ms, or %.2f times its %.2f ms alone (limit 2)",
			costly.name, 1000*median(beside), ratio, 1000*median(alone))
		if ratio > 2 {
			t.Errorf("%s: the neighbour suffers", costly.name)
		}
	}
}
