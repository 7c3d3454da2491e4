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

// startTLS starts three nodes with mutual TLS on every listener, and replicated coordinators.
func (b *Bench) startTLS() {
	c := b.newTrio(&testnode.Security{Protocol: "SSL", NoAuthorizer: true}, map[string]string{
		"offsets.topic.replication.factor":         "3",
		"transaction.state.log.replication.factor": "3",
		"transaction.state.log.min.isr":            "2",
		"group.initial.rebalance.delay.ms":         "0",
	})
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

// createTLSTopics creates topics that last as long as the nodes, and waits until their leaders respond.
func (b *Bench) createTLSTopics(count int, partitions int32) (names []string) {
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

// repeat has each client run op count times, and returns the sorted latencies. With an interval, the operations are
// spread evenly, and a latency counts from when its operation was due.
func (all crowd) repeat(b *Bench, count int, interval time.Duration, op operation) []time.Duration {
	ctx, cancel := context.WithTimeout(b.Context(), clusterLimit)
	defer cancel()
	latencies := make([]time.Duration, len(all)*count)
	errs := make([]error, len(all))
	start := time.Now()
	var running sync.WaitGroup
	for i, client := range all {
		running.Go(func() {
			for n := 0; n < count && errs[i] == nil; n++ {
				turn := n*len(all) + i
				due := time.Now()
				if interval > 0 {
					due = start.Add(interval * time.Duration(turn) / time.Duration(len(all)))
					<-time.After(time.Until(due))
				}
				errs[i] = op(ctx, client)
				latencies[turn] = time.Since(due)
			}
		})
	}
	running.Wait()
	b.check(errors.Join(errs...))
	slices.Sort(latencies)
	return latencies
}

// measure records the cost and the latency of an operation, and returns how many ended in a second.
func (all crowd) measure(b *Bench, noun string, count int, interval time.Duration, op operation) float64 {
	var latencies []time.Duration
	var took float64
	seconds := b.meter(func() {
		took = timed(func() { latencies = all.repeat(b, count, interval, op) })
	})
	operations := float64(len(latencies))
	b.put(figure{Name: cpuRow, Unit: "ms/" + noun}, 1000*seconds/operations)
	b.put(figure{Name: p50Row, Unit: "ms"}, quantile(latencies, 0.50))
	b.put(figure{Name: p99Row, Unit: "ms"}, quantile(latencies, 0.99))
	return operations / took
}

// openingOperations is how often each client runs before the measurement, to open its connections.
const openingOperations = 10

// newSmallRecord returns a record with a random key, which spreads the records over the partitions.
func newSmallRecord() *kgo.Record {
	return kgo.KeySliceRecord(fmt.Append(nil, rand.Uint64()), make([]byte, 300))
}

// smallClients has each client write a few records a second to a topic of its own, and read them in a group.
func smallClients(b *Bench) func() {
	topics := b.createTLSTopics(amount(b, 100, 3), members)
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
		all.repeat(b, openingOperations, 0, echoRecord)
		all.measure(b, "record", amount(b, 50, 2), interval, echoRecord)
		all.repeat(b, 1, 0, func(ctx context.Context, client *kgo.Client) error {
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
func transactions(b *Bench) func() {
	name := b.createTLSTopics(1, partitions)[0]
	written := 0
	return func() {
		all := make(crowd, amount(b, 16, 2))
		for i := range all {
			all[i] = b.connectFranz(kgo.DefaultProduceTopic(name), kgo.TransactionalID(fmt.Sprint("bench-", i)))
		}
		defer all.close()
		count := amount(b, 150, 5)
		all.repeat(b, openingOperations, 0, commitTransaction)
		rate := all.measure(b, "transaction", count, 0, commitTransaction)
		b.put(figure{Name: rateRow, Unit: "transactions/s", More: true}, rate)
		written += len(all) * (openingOperations + count) * recordsPerTransaction
		b.readCommitted(name, written)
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
