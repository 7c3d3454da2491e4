package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

var replicatedCoordinators = map[string]string{
	"offsets.topic.replication.factor":         "3",
	"transaction.state.log.replication.factor": "3",
	"transaction.state.log.min.isr":            "2",
	"group.initial.rebalance.delay.ms":         "0",
}

// startTLS starts three nodes with mutual TLS on every listener, and replicated coordinators.
func (b *Bench) startTLS() {
	c := b.newTrio(&testnode.Security{Protocol: "SSL", NoAuthorizer: true}, replicatedCoordinators)
	b.System = c
	c.Start(b.T)
}

// connectFranz returns a client of a trio, which the caller closes. The built-in client has no TLS.
func (b *Bench) connectFranz(opts ...kgo.Opt) *kgo.Client {
	common := []kgo.Opt{
		kgo.SeedBrokers(b.System.Bootstrap()...), kgo.ProducerLinger(0), kgo.DisableClientMetrics(),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100 * time.Millisecond), // by default, one refused write would cost 5 s
	}
	login := b.System.(trio).Secured.ClientOptionsTimeout(testnode.AdminUser, patience)
	client, err := kgo.NewClient(slices.Concat(login, common, opts)...)
	b.check(err)
	return client
}

// createLastingTopics creates topics that last as long as the nodes, and waits until their leaders respond.
func (b *Bench) createLastingTopics(count int, partitions int32) (names []string) {
	admin := kadm.NewClient(b.connectFranz())
	defer admin.Close()
	for range count {
		b.topics++
		names = append(names, fmt.Sprint(string(b.side), b.topics))
	}
	pollEvery(b.T, askEvery, patience, "all brokers are listed", func() error {
		brokers, err := admin.ListBrokers(b.Context())
		if err == nil && len(brokers) < members {
			return fmt.Errorf("only %d are", len(brokers))
		}
		return err
	})
	created, err := admin.CreateTopics(b.Context(), partitions, members, nil, names...)
	b.check(errors.Join(err, created.Error()))
	pollEvery(b.T, askEvery, patience, "the leaders respond", func() error {
		ends, err := admin.ListEndOffsets(b.Context(), names...)
		return errors.Join(err, ends.Error())
	})
	return names
}

// crowd is clients that work side by side.
type crowd []*kgo.Client

func (all crowd) close() {
	var closing sync.WaitGroup
	for _, client := range all {
		closing.Go(client.Close)
	}
	closing.Wait()
}

// operation is what one client does once.
type operation func(context.Context, *kgo.Client) error

// pace says how often each client of a crowd runs an operation.
type pace struct {
	count  int
	length time.Duration // a client goes on after count operations until this has passed
	// An interval spreads the operations evenly, and a latency then counts from when its operation was due.
	interval time.Duration
}

// repeat has each client run op, and returns the sorted latencies.
func (all crowd) repeat(b *Bench, p pace, op operation) []time.Duration {
	ctx, cancel := context.WithTimeout(b.Context(), clusterLimit)
	defer cancel()
	latencies := make([][]time.Duration, len(all))
	errs := make([]error, len(all))
	start := time.Now()
	var running sync.WaitGroup
	for i, client := range all {
		running.Go(func() {
			for n := 0; (n < p.count || time.Since(start) < p.length) && errs[i] == nil; n++ {
				turn := n*len(all) + i
				due := time.Now()
				if p.interval > 0 {
					due = start.Add(p.interval * time.Duration(turn) / time.Duration(len(all)))
					<-time.After(time.Until(due))
				}
				errs[i] = op(ctx, client)
				latencies[i] = append(latencies[i], time.Since(due))
			}
		})
	}
	running.Wait()
	b.check(errors.Join(errs...))
	return slices.Sorted(slices.Values(slices.Concat(latencies...)))
}

// measure records the cost and the latency of an operation. It returns how many ran, and the seconds that they took.
func (all crowd) measure(b *Bench, noun string, p pace, op operation) (count int, took float64) {
	var latencies []time.Duration
	seconds := b.meter(func() {
		took = timed(func() { latencies = all.repeat(b, p, op) })
	})
	operations := float64(len(latencies))
	b.put(figure{Name: cpuRow, Unit: "ms/" + noun}, 1000*seconds/operations)
	b.put(figure{Name: p50Row, Unit: "ms"}, quantile(latencies, 0.50))
	b.put(figure{Name: p99Row, Unit: "ms"}, quantile(latencies, 0.99))
	return len(latencies), took
}

// measureRate opens the connections, and then also records the operation's rate. It returns how many ran in all.
func (all crowd) measureRate(b *Bench, noun string, p pace, op operation) int {
	if b.short {
		p = pace{count: 5}
	}
	opening := all.repeat(b, pace{count: openingOperations}, op)
	count, took := all.measure(b, noun, p, op)
	b.put(figure{Name: rateRow, Unit: noun + "s/s", More: true}, float64(count)/took)
	return len(opening) + count
}

// openingOperations is how often each client runs before the measurement, to open its connections.
const openingOperations = 10

// newSmallRecord returns a record with a random key, which spreads the records over the partitions.
func newSmallRecord() *kgo.Record {
	return kgo.KeySliceRecord(fmt.Append(nil, rand.Uint64()), make([]byte, smallValueBytes))
}

// smallClients has each client write a few records a second to a topic of its own, and read them in a group.
func smallClients(b *Bench) func() {
	topics := b.createLastingTopics(amount(b, 100, 3), members)
	return func() {
		all := make(crowd, len(topics))
		for i, name := range topics {
			all[i] = b.connectFranz(kgo.DefaultProduceTopic(name), kgo.ConsumeTopics(name), kgo.ConsumerGroup(name),
				kgo.FetchMaxWait(500*time.Millisecond))
		}
		defer all.close()
		interval := 200 * time.Millisecond
		if b.smallRequests {
			interval = 0
		}
		all.repeat(b, pace{count: openingOperations}, echoRecord)
		all.measure(b, "record", pace{count: amount(b, 50, 2), interval: interval}, echoRecord)
		all.repeat(b, pace{count: 1}, func(ctx context.Context, client *kgo.Client) error {
			return client.CommitUncommittedOffsets(ctx) // the next round continues here
		})
	}
}

// echoRecord writes a record and reads it back.
func echoRecord(ctx context.Context, client *kgo.Client) error {
	sent := newSmallRecord()
	if err := client.ProduceSync(ctx, sent).FirstErr(); err != nil {
		return err
	}
	var got []*kgo.Record
	for len(got) == 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		got = fetches.Records()
	}
	if len(got) != 1 || !slices.Equal(got[0].Key, sent.Key) {
		return fmt.Errorf("read %d records from key %s on, want only %s", len(got), got[0].Key, sent.Key)
	}
	return nil
}

const recordsPerTransaction = 3

// transactions has producers commit small transactions at full speed.
func transactions(p pace) func(*Bench) func() {
	return func(b *Bench) func() {
		name := b.createLastingTopics(1, partitions)[0]
		written := 0
		return func() {
			all := make(crowd, amount(b, 16, 2))
			for i := range all {
				all[i] = b.connectFranz(kgo.DefaultProduceTopic(name), kgo.TransactionalID(fmt.Sprint("bench-", i)))
			}
			defer all.close()
			written += recordsPerTransaction * all.measureRate(b, "transaction", p, commitTransaction)
			b.readCommitted(name, written)
		}
	}
}

func commitTransaction(ctx context.Context, client *kgo.Client) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	records := make([]*kgo.Record, recordsPerTransaction)
	for i := range records {
		records[i] = newSmallRecord()
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

// readCommitted checks that a topic has that many committed records.
func (b *Bench) readCommitted(name string, want int) {
	client := b.connectFranz(kgo.ConsumeTopics(name), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	ctx, cancel := context.WithTimeout(b.Context(), patience)
	defer cancel()
	for got := 0; got != want; {
		fetches := client.PollFetches(ctx)
		got += fetches.NumRecords()
		if err := fetches.Err(); err != nil || got > want {
			b.Fatalf("%s has %d committed records, want %d: %v", name, got, want, err)
		}
	}
}
