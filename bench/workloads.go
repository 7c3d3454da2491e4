package bench

import (
	"errors"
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
	// setupBudget is the seconds for starting and warming up the nodes.
	setupBudget int
	// start starts a side's nodes. If it is nil, every round starts its own, and only one side runs at a time.
	start     func(*Bench)
	warmUp    production // one round
	warmLimit time.Duration
	workloads []workload
}

// workload is one table of docs/performance.md.
type workload struct {
	name  string
	title string
	about string // the load and the client
	// budget is the workload's seconds in a full run of 35 minutes on two idle cores. Without one it runs only when it is named.
	budget int
	// prepare does what all rounds share, and returns the function that runs one.
	prepare func(*Bench) func()
	floor   func(*Bench) func()

	rounds   int    // five if 0
	headline bool   // gets all its rounds and a longer warm-up
	quick    bool   // part of the quick form
	needs    string // a client program outside Go
	weirOnly bool
	noWarmUp bool
}

// budget returns the seconds that the group may take.
func (g group) budget() int {
	total := g.setupBudget
	for _, w := range g.workloads {
		total += w.budget
	}
	return total
}

func eachRound(round func(*Bench)) func(*Bench) func() {
	return func(b *Bench) func() { return func() { round(b) } }
}

var lz4Load = load{valueBytes: 1 << 10, batchBytes: javaBatch, codec: batch.Lz4, acks: -1}

// The rounds of the built-in producers.
var (
	clusterSmall = production{threeBrokers, defaultLoad, 0.25 * gb, goals{rate: 3, cpu: 0.25, memory: 0.125}}
	clusterLarge = production{threeBrokers, largeLoad, 0.5 * gb, goals{}}
	singleSmall  = production{oneBroker, defaultLoad, 0.75 * gb, goals{cpu: 0.5, memory: 1.0 / 6}}
	singleLarge  = production{oneBroker, largeLoad, 1.5 * gb, goals{cpu: 0.5}}
	singleLz4    = production{oneBroker, lz4Load, 0.75 * gb, goals{cpu: 0.5}}
	securedSmall = production{oneBroker, load{valueBytes: 1 << 10, batchBytes: javaBatch, acks: 1}, 0.6 * gb, goals{rate: 1, cpu: 0.5}}
)

// groups returns everything in the order of a run. Within a group, workloads that restart nodes come before the warm-up or last.
func groups() []group {
	return []group{{
		name: "three", title: "Three nodes", setupBudget: 190,
		start: func(b *Bench) {
			b.startTrio(map[string]string{
				"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "3", "auto.leader.rebalance.enable": "false",
			})
		},
		warmUp: clusterSmall, warmLimit: 160 * time.Second,
		workloads: slices.Concat(clusterWorkloads(), recoveryWorkloads()),
	}, {
		name: "one", title: "One node", setupBudget: 45,
		start:  func(b *Bench) { b.startNode(nil, nil) },
		warmUp: singleSmall, warmLimit: 35 * time.Second,
		workloads: slices.Concat(startWorkloads(), singleWorkloads(), sharedWorkloads()),
	}, {
		name: "tls", title: "TLS", setupBudget: 40,
		start:  func(b *Bench) { b.startNode(nil, &testnode.Security{}) },
		warmUp: securedSmall, warmLimit: 30 * time.Second,
		workloads: securedWorkloads(),
	}, {
		name: "large", title: "Large sizes",
		workloads: largeWorkloads(),
	}}
}

func clusterWorkloads() []workload {
	return []workload{{
		name: "cluster-idle", title: "Three idle nodes", budget: 6,
		prepare: eachRound(idle), rounds: 1, noWarmUp: true,
		about: "Resident memory a few seconds after the first start, without topics.",
	}, {
		name: "cluster", title: "Replicating 16 KiB batches", budget: 60,
		prepare: eachRound(clusterSmall.round), floor: clusterSmall.onFloor, headline: true,
		about: "Six built-in producers write 0.25 GB to 18 partitions, three batches per request.",
	}, {
		name: "franz", title: "franz-go producer", budget: 55,
		prepare: eachRound(franzProducer), headline: true, quick: true,
		about: "One franz-go client writes 600,000 records to 12 partitions, with batches of up to 512 KiB, a buffer of 32,768 records " +
			"and no compression.",
	}, {
		name: "cluster-java", title: "Java producer, three nodes", budget: 105,
		prepare: javaClusterProducer, headline: true, quick: true, needs: "java",
		about: "`kafka-producer-perf-test` with its defaults writes 300,000 records from a payload file to 12 partitions. " +
			"Each round starts a new JVM.",
	}, {
		name: "kcat", title: "librdkafka producer", budget: 50,
		prepare: kcatProducer, headline: true, quick: true, needs: "kcat",
		about: "`kcat` with its defaults writes 300,000 lines of a file to 12 partitions.",
	}, {
		name: "cluster-large", title: "Replicating 512 KiB batches", budget: 40,
		prepare: eachRound(clusterLarge.round), floor: clusterLarge.onFloor,
		about: "Six built-in producers write 0.5 GB to 18 partitions, three batches per request.",
	}, {
		name: "franz-latency", title: "franz-go latency", budget: 58,
		prepare: eachRound(franzLatency), headline: true, quick: true,
		about: "One franz-go client writes 1,000 records per second to 12 partitions for 2 s, without linger or compression.",
	}, {
		name: "cluster-latency", title: "Latency at 5 MB/s", budget: 58,
		headline: true,
		prepare:  latency(shape{2 * members, members, 2}, clusterInterval, 2*time.Second, 0.25),
		about:    "Six built-in producers each send 10 records every 12 ms for 2 s, and a consumer waits on each of the six partitions.",
	}, {
		name: "transactions", title: "Transactions", budget: 35,
		prepare: transactions,
		about:   "Six built-in producers each commit 75 transactions of 100 records, one after the other.",
	}}
}

func recoveryWorkloads() []workload {
	return []workload{{
		name: "failover", title: "Failover", budget: 75,
		prepare: failover, rounds: 2, noWarmUp: true,
		about: "The longest time without an acknowledged write on any of three partitions, for a built-in producer that retries " +
			"every 2 ms. Stock clients add [their own timeouts](clients.md).",
	}, {
		name: "refill", title: "Refilling an empty broker", budget: 52,
		prepare: refill, rounds: 2, noWarmUp: true,
		about: "A node starts with an empty disk and copies 0.6 GB in 12 partitions from the other two. Its start is included.",
	}, {
		name: "group-load", title: "Loading 100,000 groups", budget: 36,
		prepare: loadGroups, rounds: 1, noWarmUp: true,
		about: "A broker that has just restarted is elected coordinator of 100,000 groups with one offset each, all in one partition.",
	}}
}

func startWorkloads() []workload {
	return []workload{{
		name: "idle", title: "One idle node", budget: 6,
		prepare: eachRound(idle), rounds: 1, noWarmUp: true,
		about: "Resident memory a few seconds after the first start, without topics.",
	}, {
		name: "start", title: "Start", budget: 18,
		prepare: restart, rounds: 3, noWarmUp: true,
		about: "A node with 12 partitions and 10 MB starts after a clean stop.",
	}, {
		name: "tool", title: "Listing topics", budget: 9,
		prepare: listTopics, noWarmUp: true,
		about: "`weir topics --list` and `kafka-topics --list`, each against its own system.",
	}}
}

func singleWorkloads() []workload {
	return []workload{{
		name: "produce", title: "Writing 16 KiB batches", budget: 40,
		prepare: eachRound(singleSmall.round), floor: singleSmall.onFloor,
		about: "Four built-in producers write 0.75 GB to 12 partitions, three batches per request.",
	}, {
		name: "produce-large", title: "Writing 512 KiB batches", budget: 36,
		prepare: eachRound(singleLarge.round), floor: singleLarge.onFloor,
		about: "Four built-in producers write 1.5 GB to 12 partitions, three batches per request.",
	}, {
		name: "produce-lz4", title: "Writing compressed batches",
		prepare: eachRound(singleLz4.round),
		about:   "Four built-in producers write 0.75 GB in 16 KiB batches, which lz4 shrinks to about a third.",
	}, {
		name: "java", title: "Java producer, one node", budget: 168,
		prepare: eachRound(javaProducer), headline: true, needs: "java",
		about: "`kafka-producer-perf-test` with its defaults generates 1,000,000 random records of 1,000 bytes for 12 partitions. " +
			"Each round starts a new JVM. Generating the records takes much of the client's time.",
	}, {
		name: "consume", title: "Reading from the page cache", budget: 18,
		prepare: consumption(defaultLoad, 4, goals{cpu: 0.75}),
		about:   "Four built-in consumers read 0.5 GB in 12 partitions four times.",
	}, {
		name: "consume-lz4", title: "Reading small compressed records", budget: 18,
		prepare: consumption(load{valueBytes: 100, batchBytes: javaBatch, codec: batch.Lz4, acks: 1}, 8, goals{cpu: 0.75}),
		about:   "Four built-in consumers read 0.5 GB of 100-byte records in lz4 batches eight times, without decompressing them.",
	}, {
		name: "java-consumer", title: "Java consumer", budget: 46,
		prepare: javaConsumer, needs: "java",
		about: "`kafka-consumer-perf-test` with its defaults reads 1 GB of 1,000-byte records from the page cache. " +
			"Each round starts a new JVM and joins a new group.",
	}, {
		name: "share", title: "Java share consumer", budget: 75,
		prepare: javaShareConsumer, rounds: 3, needs: "java",
		about: "`kafka-share-consumer-perf-test` with its defaults reads and accepts 1 GB of 1,000-byte records from the page cache. " +
			"Each round starts a new JVM and joins a new group. The rate includes the wait for its first assignment, one heartbeat interval of 5 s.",
	}, {
		name: "kcat-consumer", title: "librdkafka consumer", budget: 38,
		prepare: kcatConsumer, needs: "kcat",
		about: "`kcat` with its defaults reads 0.5 GB in 12 partitions from the page cache.",
	}, {
		name: "latency", title: "Latency at 20 MB/s",
		prepare: latency(shape{clients, 1, clients}, interval, 2*time.Second, 0.5),
		about:   "Four built-in producers each send 10 records every 2 ms for 2 s, and a consumer waits on each of the four partitions.",
	}}
}

func sharedWorkloads() []workload {
	return []workload{{
		name: "commits", title: "Offset commits", budget: 47,
		prepare: commitOffsets, headline: true,
		about: "50 built-in clients commit 60,000 offsets, one per request, and each waits for its response.",
	}, {
		name: "join", title: "Joining groups",
		prepare: joinGroups,
		about:   "1,000 built-in clients join 100 classic groups at once, and send a heartbeat every 20 ms.",
	}, {
		name: "producers", title: "1,000 producers", budget: 46,
		prepare: eachRound(manyProducers),
		about:   "1,000 built-in producers each send 50 batches of ten 100-byte records to one of 12 partitions, one request at a time.",
	}, {
		name: "tail", title: "20 groups on one topic", budget: 42,
		prepare: eachRound(tailGroups),
		about:   "20 consumer groups of one franz-go client each follow four partitions, to which built-in producers write 2 MB/s for 2 s.",
	}, {
		name: "catch-up", title: "Reading from disk beside live writes", budget: 50,
		prepare: catchUp,
		about: "Four built-in consumers read 0.5 GB that was dropped from the page cache, repeatedly, while others write and read 20 MB/s " +
			"for 2 s. Rate and CPU are per old record read. The host of a virtual machine may cache the disk.",
	}}
}

func securedWorkloads() []workload {
	return []workload{{
		name: "tls-produce", title: "Writing over TLS", budget: 30,
		prepare: eachRound(securedSmall.round),
		about: "One node with SASL_SSL and the standard authorizer; each system chooses its cipher suite. " +
			"Four built-in producers write 0.6 GB in 16 KiB batches with `acks=1`.",
	}, {
		name: "tls-consume", title: "Reading over TLS", budget: 26,
		prepare: consumption(securedSmall.load, 3, goals{rate: 1, cpu: 0.5}),
		about:   "Four built-in consumers read 0.5 GB from that node's page cache three times.",
	}, {
		name: "handshakes", title: "Unfinished handshakes", budget: 33,
		prepare: handshakes, rounds: 1, weirOnly: true, noWarmUp: true,
		about: "Four built-in producers write 20 MB/s to that node while 5,000 connections arrive within 10 s and never finish their " +
			"TLS or SASL handshake. Opening them takes CPU time on the same machine.",
	}}
}

func largeWorkloads() []workload {
	return []workload{{
		name: "many", title: "10,000 partitions", budget: 300,
		prepare: eachRound(manyPartitions), rounds: 1, noWarmUp: true,
		about: "Three new nodes with 10,000 partitions of three replicas each, and built-in clients. The systems run one after the other.",
	}, {
		name: "sustained", title: "20 GB with retention", budget: 125,
		prepare: eachRound(sustained), rounds: 1, noWarmUp: true,
		about: "Four built-in producers write 20 GB, or for 70 s at most, in 64 KiB batches to 12 partitions of a new node. " +
			"Segments roll at 256 MiB, and retention keeps 256 MiB per partition.",
	}, {
		name: "scaling", title: "Ten times the size", budget: 20,
		prepare: eachRound(scaling), rounds: 3, noWarmUp: true, weirOnly: true,
		about: "How many times as much a new node spends on 3,000 partitions as on 300 (created and written once), on 2,000 connections as " +
			"on 200 (ten writes each), and on 1 GB as on 0.1 GB (written and read), with built-in clients. Linear growth gives 10.",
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
			byGroup := (len(o.only) == 0 || slices.Contains(o.only, g.name)) && (w.quick || !o.quick) && (w.budget > 0 || o.short)
			runnable := (!o.goOnly || w.needs == "") && (!w.weirOnly || slices.Contains(o.sides, weirSide))
			if (byGroup || slices.Contains(o.only, w.name)) && runnable {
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
	if len(selected) == 0 {
		return nil, errors.New("the options select no workload: the quick form has only the stock clients on three nodes, and some loads run only on Weir")
	}
	return selected, nil
}
