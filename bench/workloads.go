package bench

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/batch"
	"weir/test/testnode"
)

// group is a list of workloads that share their nodes.
type group struct {
	name  string
	title string
	// budget is the group's share of a full run of 30 minutes on two idle cores.
	budget time.Duration
	// start starts a side's nodes. If it is nil, every round starts its own, and only one side runs at a time.
	start     func(*Bench)
	warmUp    func(*Bench) // one round
	warmLimit time.Duration
	workloads []workload
}

// workload is one table of docs/performance.md.
type workload struct {
	name  string
	title string
	about string // the load and the client
	// prepare does what all rounds share, and returns the function that runs one.
	prepare func(*Bench) func()
	floor   func(*Bench) func()

	rounds   int  // five if 0
	headline bool // part of the quick form
	external bool // needs Java or kcat
	weirOnly bool
	noWarmUp bool
}

func eachRound(round func(*Bench)) func(*Bench) func() {
	return func(b *Bench) func() { return func() { round(b) } }
}

// The rounds of the built-in producers.
var (
	clusterSmall = production{threeBrokers, defaultLoad, 0.3 * gb, goals{rate: 3, cpu: 0.25, memory: 0.125}}
	clusterLarge = production{threeBrokers, largeLoad, 0.6 * gb, goals{}}
	singleSmall  = production{oneBroker, defaultLoad, gb, goals{cpu: 0.5, memory: 1.0 / 6}}
	singleLarge  = production{oneBroker, largeLoad, 1.8 * gb, goals{cpu: 0.5}}
	singleLz4    = production{oneBroker, load{valueBytes: 1 << 10, batchBytes: javaBatch, codec: batch.Lz4, acks: -1}, 0.75 * gb, goals{cpu: 0.5}}
	securedSmall = production{oneBroker, load{valueBytes: 1 << 10, batchBytes: javaBatch, acks: 1}, 0.6 * gb, goals{rate: 1, cpu: 0.5}}
)

// groups returns everything in the order of a run. Within a group, workloads that restart nodes come before the warm-up or last.
func groups() []group {
	return []group{{
		name: "three", title: "Three nodes", budget: 560 * time.Second,
		start: func(b *Bench) {
			b.startTrio(map[string]string{
				"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "3", "auto.leader.rebalance.enable": "false",
			})
		},
		warmUp: clusterSmall.round, warmLimit: 45 * time.Second,
		workloads: slices.Concat(clusterWorkloads(), recoveryWorkloads()),
	}, {
		name: "one", title: "One node", budget: 600 * time.Second,
		start:  func(b *Bench) { b.startNode(nil, nil) },
		warmUp: singleSmall.round, warmLimit: 20 * time.Second,
		workloads: slices.Concat(startWorkloads(), singleWorkloads(), sharedWorkloads()),
	}, {
		name: "tls", title: "TLS", budget: 100 * time.Second,
		start:  func(b *Bench) { b.startNode(nil, &testnode.Security{}) },
		warmUp: securedSmall.round, warmLimit: 20 * time.Second,
		workloads: securedWorkloads(),
	}, {
		name: "large", title: "Large sizes", budget: 460 * time.Second,
		workloads: largeWorkloads(),
	}}
}

func clusterWorkloads() []workload {
	return []workload{{
		name: "cluster-idle", title: "Three idle nodes", prepare: eachRound(idle), rounds: 1, noWarmUp: true,
		about: "Resident memory a few seconds after the first start, without topics.",
	}, {
		name: "cluster", title: "Replicating 16 KiB batches", prepare: eachRound(clusterSmall.round), floor: clusterSmall.onFloor, headline: true,
		about: "Six built-in producers write 0.3 GB to 18 partitions, three batches per request.",
	}, {
		name: "franz", title: "franz-go producer", prepare: eachRound(franzProducer), headline: true,
		about: "One franz-go client writes 600,000 records to 12 partitions, with batches of up to 512 KiB, a buffer of 32,768 records " +
			"and no compression.",
	}, {
		name: "cluster-java", title: "Java producer, three nodes", prepare: javaClusterProducer, headline: true, external: true,
		about: "`kafka-producer-perf-test` with its defaults writes 400,000 records from a payload file to 12 partitions. " +
			"Each round starts a new JVM.",
	}, {
		name: "kcat", title: "librdkafka producer", prepare: kcatProducer, headline: true, external: true,
		about: "`kcat` with its defaults writes 400,000 lines of a file to 12 partitions.",
	}, {
		name: "cluster-large", title: "Replicating 512 KiB batches", prepare: eachRound(clusterLarge.round), floor: clusterLarge.onFloor,
		about: "Six built-in producers write 0.6 GB to 18 partitions, three batches per request.",
	}, {
		name: "franz-latency", title: "franz-go latency", prepare: eachRound(franzLatency), headline: true,
		about: "One franz-go client writes 1,000 records per second to 12 partitions for 2.5 s, without linger or compression.",
	}, {
		name: "cluster-latency", title: "Latency at 5 MB/s", headline: true,
		prepare: latency(shape{2 * members, members, 2}, clusterInterval, 3*time.Second, 0.25),
		about:   "Six built-in producers each send 10 records every 12 ms for 3 s, and a consumer waits on each of the six partitions.",
	}, {
		name: "transactions", title: "Transactions", prepare: transactions,
		about: "Six built-in producers each commit 100 transactions of 100 records, one after the other.",
	}}
}

func recoveryWorkloads() []workload {
	return []workload{{
		name: "failover", title: "Failover", prepare: failover, rounds: 2, noWarmUp: true,
		about: "The longest time without an acknowledged write on any of three partitions, for a built-in producer that retries " +
			"every 2 ms. Stock clients add [their own timeouts](clients.md).",
	}, {
		name: "group-load", title: "Loading 100,000 groups", prepare: loadGroups, rounds: 2, noWarmUp: true,
		about: "A broker that has just restarted is elected coordinator of 100,000 groups with one offset each.",
	}}
}

func startWorkloads() []workload {
	return []workload{{
		name: "idle", title: "One idle node", prepare: eachRound(idle), rounds: 1, noWarmUp: true,
		about: "Resident memory a few seconds after the first start, without topics.",
	}, {
		name: "start", title: "Start", prepare: restart, noWarmUp: true,
		about: "A node with 12 partitions and 10 MB starts after a clean stop.",
	}, {
		name: "tool", title: "Listing topics", prepare: listTopics, noWarmUp: true,
		about: "`weir topics --list` and `kafka-topics --list`, each against its own system.",
	}}
}

func singleWorkloads() []workload {
	return []workload{{
		name: "produce", title: "Writing 16 KiB batches", prepare: eachRound(singleSmall.round), floor: singleSmall.onFloor,
		about: "Four built-in producers write 1 GB to 12 partitions, three batches per request.",
	}, {
		name: "produce-large", title: "Writing 512 KiB batches", prepare: eachRound(singleLarge.round), floor: singleLarge.onFloor,
		about: "Four built-in producers write 1.8 GB to 12 partitions, three batches per request.",
	}, {
		name: "produce-lz4", title: "Writing compressed batches", prepare: eachRound(singleLz4.round),
		about: "Four built-in producers write 0.75 GB in 16 KiB batches, which lz4 shrinks to about a third.",
	}, {
		name: "java", title: "Java producer, one node", prepare: eachRound(javaProducer), headline: true, external: true,
		about: "`kafka-producer-perf-test` with its defaults generates 1,000,000 random records of 1,000 bytes for 12 partitions. " +
			"Each round starts a new JVM. Generating the records takes much of the client's time.",
	}, {
		name: "consume", title: "Reading from the page cache", prepare: consumption(defaultLoad, 8, goals{cpu: 0.75}),
		about: "Four built-in consumers read 0.5 GB in 12 partitions eight times.",
	}, {
		name: "consume-lz4", title: "Reading small compressed records",
		prepare: consumption(load{valueBytes: 100, batchBytes: javaBatch, codec: batch.Lz4, acks: 1}, 12, goals{cpu: 0.75}),
		about:   "Four built-in consumers read 0.5 GB of 100-byte records in lz4 batches twelve times, without decompressing them.",
	}, {
		name: "java-consumer", title: "Java consumer", prepare: javaConsumer, external: true,
		about: "`kafka-consumer-perf-test` with its defaults reads 1.5 GB of 1,000-byte records from the page cache. " +
			"Each round starts a new JVM and joins a new group.",
	}, {
		name: "kcat-consumer", title: "librdkafka consumer", prepare: kcatConsumer, external: true,
		about: "`kcat` with its defaults reads 0.5 GB in 12 partitions from the page cache.",
	}, {
		name: "latency", title: "Latency at 20 MB/s", prepare: latency(shape{clients, 1, clients}, interval, 2*time.Second, 0.5),
		about: "Four built-in producers each send 10 records every 2 ms for 2 s, and a consumer waits on each of the four partitions.",
	}}
}

func sharedWorkloads() []workload {
	return []workload{{
		name: "commits", title: "Offset commits", prepare: commitOffsets, headline: true,
		about: "50 built-in clients commit 60,000 offsets, one per request, and each waits for its response.",
	}, {
		name: "join", title: "Joining groups", prepare: joinGroups,
		about: "1,000 built-in clients join 100 classic groups at once, and send a heartbeat every 20 ms.",
	}}
}

func securedWorkloads() []workload {
	return []workload{{
		name: "tls-produce", title: "Writing over TLS", prepare: eachRound(securedSmall.round),
		about: "One node with SASL_SSL and the standard authorizer; each system chooses its cipher suite. " +
			"Four built-in producers write 0.6 GB in 16 KiB batches with `acks=1`.",
	}, {
		name: "tls-consume", title: "Reading over TLS", prepare: consumption(securedSmall.load, 3, goals{rate: 1, cpu: 0.5}),
		about: "Four built-in consumers read 0.5 GB from that node's page cache three times.",
	}, {
		name: "handshakes", title: "Unfinished handshakes", prepare: handshakes, weirOnly: true, noWarmUp: true,
		about: "Four built-in producers write 20 MB/s to that node while 1,000 connections arrive within 2 s and never finish their " +
			"TLS or SASL handshake. Opening them takes CPU time on the same machine.",
	}}
}

func largeWorkloads() []workload {
	return []workload{{
		name: "many", title: "10,000 partitions", prepare: eachRound(manyPartitions), rounds: 1, noWarmUp: true,
		about: "Three new nodes with 10,000 partitions of three replicas each, and built-in clients. The systems run one after the other.",
	}}
}

// selectGroups returns the groups with only the workloads that the options select.
func (o options) selectGroups() ([]group, error) {
	var selected []group
	var known []string
	for _, g := range groups() {
		known = append(known, g.name)
		var kept []workload
		for _, w := range g.workloads {
			known = append(known, w.name)
			byGroup := (len(o.only) == 0 || slices.Contains(o.only, g.name)) && (w.headline || !o.quick)
			if (byGroup || slices.Contains(o.only, w.name)) && !(o.goOnly && w.external) {
				kept = append(kept, w)
			}
		}
		if g.workloads = kept; len(kept) > 0 {
			selected = append(selected, g)
		}
	}
	for _, name := range o.only {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("no group or workload is named %q; there are %s", name, strings.Join(known, ", "))
		}
	}
	return selected, nil
}
