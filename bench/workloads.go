package bench

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/batch"
	"weir/test/harness/testnode"
)

// group is a list of workloads that share their nodes.
type group struct {
	name  string
	title string
	// start starts a side's nodes. If it is nil, every round starts its own, and only one side runs at a time.
	start     func(*Bench)
	warmUp    production // one round
	warmLimit time.Duration
	// privileged groups need root and namespaces of their own, so they run only when they or their workloads are named.
	privileged bool
	workloads  []workload
}

// workload is one table of RESULTS.md.
type workload struct {
	name  string
	title string
	about string // the load and the client
	// prepare does what all rounds share, and returns the function that runs one.
	prepare func(*Bench) func()
	floor   func(*Bench) func()

	rounds     int // five if 0
	longWarmUp bool
	optional   bool   // runs only when it is named
	quick      bool   // part of the quick form
	needs      string // a client program outside Go
	weirOnly   bool
	noWarmUp   bool
	variant    bool // runs another workload's code with other sizes, settings or cores
}

func (w workload) inSmokeTest() bool { return w.needs == "" && !w.variant }

func eachRound(round func(*Bench)) func(*Bench) func() {
	return func(b *Bench) func() { return func() { round(b) } }
}

var zstdLoad = load{valueBytes: 185, batchBytes: 64 << 10, codec: batch.Zstd, acks: -1}

// The rounds of the built-in producers.
var (
	clusterSmall   = production{threeBrokers, defaultLoad, 0.25 * gb, goals{rate: 3, cpu: 0.25, memory: 0.125, floorCPU: 1.25}}
	clusterDurable = production{threeBrokers, defaultLoad, 0.05 * gb, goals{rate: 1, cpu: 1}}
	clusterLarge   = production{threeBrokers, largeLoad, 0.5 * gb, goals{}}
	singleSmall    = production{oneBroker, defaultLoad, 0.75 * gb, goals{cpu: 0.5, memory: 1.0 / 6}}
	singleLarge    = production{oneBroker, largeLoad, 1.5 * gb, goals{cpu: 0.5}}
	capacitySmall  = production{oneBroker, defaultLoad, 0.75 * gb, goals{rate: 1, cpu: 0.5}}
	capacityZstd   = production{oneBroker, zstdLoad, 0.3 * gb, goals{rate: 1, cpu: 0.5}}
	securedSmall   = production{oneBroker, load{valueBytes: 1 << 10, batchBytes: javaBatch, acks: 1}, 0.6 * gb, goals{rate: 1, cpu: 0.5}}
)

// groups returns everything in the order of a run. Within a group, workloads that restart nodes come before the warm-up or last.
func groups() []group {
	return []group{{
		name: "three", title: "Three nodes",
		start: func(b *Bench) {
			b.startTrio(map[string]string{
				"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "3", "auto.leader.rebalance.enable": "false",
			})
		},
		warmUp: clusterSmall, warmLimit: 160 * time.Second,
		workloads: slices.Concat(clusterWorkloads(), recoveryWorkloads()),
	}, {
		name: "one", title: "One node",
		start:  func(b *Bench) { b.startNode(nil, nil) },
		warmUp: singleSmall, warmLimit: 35 * time.Second,
		workloads: slices.Concat(startWorkloads(), singleWorkloads(), compressedWorkloads(), readWorkloads(), sharedWorkloads()),
	}, {
		name: "tls", title: "TLS",
		start:  func(b *Bench) { b.startNode(nil, &testnode.Security{}) },
		warmUp: securedSmall, warmLimit: 30 * time.Second,
		workloads: securedWorkloads(),
	}, {
		name: "cores", title: "Separate cores",
		start:  (*Bench).startNodeOnOwnCores,
		warmUp: capacitySmall, warmLimit: 50 * time.Second,
		workloads: capacityWorkloads(),
	}, {
		name: "large", title: "Large sizes",
		workloads: slices.Concat(partitionWorkloads(), largeWorkloads()),
	}, {
		name: "sites", title: "Sites",
		workloads: siteWorkloads(), privileged: true,
	}}
}

func clusterWorkloads() []workload {
	return []workload{{
		name: "cluster-idle", title: "Three idle nodes",
		prepare: eachRound(idle), rounds: 1, noWarmUp: true,
		about: "Resident memory a few seconds after the first start, without topics.",
	}, {
		name: "cluster", title: "Replicating 16 KiB batches",
		prepare: eachRound(clusterSmall.round), floor: clusterSmall.onFloor, longWarmUp: true,
		about: "Six built-in producers write 0.25 GB to 18 partitions, three batches per request.",
	}, {
		name: "franz", title: "franz-go producer",
		prepare: eachRound(franzProducer), longWarmUp: true, quick: true,
		about: "One franz-go client writes 600,000 records to 12 partitions, with batches of up to 512 KiB, a buffer of 32,768 records " +
			"and no compression.",
	}, {
		name: "cluster-java", title: "Java producer, three nodes",
		prepare: javaClusterProducer, longWarmUp: true, quick: true, needs: "java",
		about: "`kafka-producer-perf-test` with its defaults writes 300,000 records from a payload file to 12 partitions. " +
			"Each round starts a new JVM.",
	}, {
		name: "kcat", title: "librdkafka producer",
		prepare: kcatProducer, longWarmUp: true, quick: true, needs: "kcat",
		about: "`kcat` with its defaults writes 300,000 lines of a file to 12 partitions.",
	}, {
		name: "cluster-large", title: "Replicating 512 KiB batches",
		prepare: eachRound(clusterLarge.round), floor: clusterLarge.onFloor, variant: true,
		about: "Six built-in producers write 0.5 GB to 18 partitions, three batches per request.",
	}, {
		name: "durable", title: "Durable writes",
		prepare: eachRound(clusterDurable.durableRound), variant: true,
		about: "Six built-in producers write 0.05 GB in 16 KiB batches to 18 partitions with `flush.messages=1`, so that every replica " +
			"syncs its writes. The three nodes share one disk, and the result depends on how long it takes to sync.",
	}, {
		name: "franz-latency", title: "franz-go latency",
		prepare: eachRound(franzLatency), longWarmUp: true, quick: true,
		about: "One franz-go client writes 1,000 records per second to 12 partitions for 2 s, without linger or compression.",
	}, {
		name: "cluster-latency", title: "Latency at 5 MB/s", optional: true,
		longWarmUp: true,
		prepare:    latency(shape{2 * members, members, 2}, clusterInterval, 2*time.Second, 0.25),
		about:      "Six built-in producers each send 10 records every 12 ms for 2 s, and a consumer waits on each of the six partitions.",
	}, {
		name: "transactions", title: "Transactions",
		prepare: transactions,
		about:   "Six built-in producers each commit 75 transactions of 100 records, one after the other.",
	}}
}

func recoveryWorkloads() []workload {
	return []workload{{
		name: "failover", title: "Failover",
		prepare: failover, rounds: 2, noWarmUp: true,
		about: "The longest time without an acknowledged write on any of three partitions, for a built-in producer that retries " +
			"every 2 ms. Stock clients add [their own timeouts](../docs/reference/performance.md#with-stock-clients).",
	}, {
		name: "refill", title: "Refilling an empty broker", optional: true,
		prepare: refill, rounds: 2, noWarmUp: true,
		about: "A node starts with an empty disk and copies 0.6 GB in 12 partitions from the other two. Its start is included.",
	}, {
		name: "group-load", title: "Loading 100,000 groups", optional: true,
		prepare: loadGroups, rounds: 1, noWarmUp: true,
		about: "A broker that has just restarted is elected coordinator of 100,000 groups with one offset each, all in one partition.",
	}}
}

func startWorkloads() []workload {
	return []workload{{
		name: "idle", title: "One idle node",
		prepare: eachRound(idle), rounds: 1, noWarmUp: true,
		about: "Resident memory a few seconds after the first start, without topics.",
	}, {
		name: "start", title: "Start",
		prepare: restart, rounds: 3, noWarmUp: true,
		about: "A node with 12 partitions and 10 MB starts after a clean stop.",
	}, {
		name: "tool", title: "Listing topics",
		prepare: listTopics, noWarmUp: true,
		about: "`weir topics --list` and `kafka-topics --list`, each against its own system.",
	}}
}

func singleWorkloads() []workload {
	return []workload{{
		name: "produce", title: "Writing 16 KiB batches",
		prepare: eachRound(singleSmall.round), floor: singleSmall.onFloor,
		about: "Four built-in producers write 0.75 GB to 12 partitions, three batches per request.",
	}, {
		name: "produce-large", title: "Writing 512 KiB batches",
		prepare: eachRound(singleLarge.round), floor: singleLarge.onFloor, variant: true,
		about: "Four built-in producers write 1.5 GB to 12 partitions, three batches per request.",
	}, {
		name: "java", title: "Java producer, one node",
		prepare: eachRound(javaProducer), longWarmUp: true, needs: "java",
		about: "`kafka-producer-perf-test` with its defaults generates 1,000,000 random records of 1,000 bytes for 12 partitions. " +
			"Each round starts a new JVM. Generating the records takes much of the client's time.",
	}}
}

func compressedWorkloads() []workload {
	var all []workload
	for _, codec := range []batch.Codec{batch.Lz4, batch.Snappy, batch.Zstd, batch.Gzip} {
		p := &jsonProduction{codec: codec}
		all = append(all, workload{
			name: "json-" + codec.String(), title: "Writing small JSON records with " + codec.String(),
			prepare: p.prepare, floor: p.onFloor, longWarmUp: true, needs: "kcat",
			about: "`kcat` writes 600,000 JSON records of about 185 bytes to 12 partitions, in batches of up to 64 KiB before compression.",
		})
	}
	return append(all, workload{
		name: "compaction", title: "Compaction",
		prepare: compaction, rounds: 3, longWarmUp: true, needs: "kcat",
		about: "`kcat` writes 1.5 million such records with lz4 to one partition: three for each of 500,000 keys, in random order. " +
			"Rate and CPU count from when compaction is turned on until it has finished. The cleaner looks for work every 100 ms.",
	})
}

// readBefore ends the description of a load that reads the same records in every round.
const readBefore = " All rounds read the same records, so except in the very first pass they have been read before, less than a minute earlier."

func readWorkloads() []workload {
	return []workload{{
		name: "consume-first", title: "Reading from the page cache for the first time",
		prepare: eachRound(firstRead),
		about:   "Four built-in consumers read 0.5 GB in 12 partitions once. The records were written a few seconds earlier, and have not been read before.",
	}, {
		name: "consume", title: "Reading from the page cache",
		prepare: consumption(defaultLoad, 4, goals{cpu: 1}),
		about:   "Four built-in consumers read 0.5 GB in 12 partitions four times." + readBefore,
	}, {
		name: "consume-lz4", title: "Reading small compressed records",
		prepare: consumption(load{valueBytes: 100, batchBytes: javaBatch, codec: batch.Lz4, acks: 1}, 8, goals{cpu: 1}), variant: true,
		about: "Four built-in consumers read 0.5 GB of 100-byte records in lz4 batches eight times, without decompressing them." + readBefore,
	}, {
		name: "java-consumer", title: "Java consumer",
		prepare: javaConsumer, needs: "java",
		about: "`kafka-consumer-perf-test` with its defaults reads 1 GB of 1,000-byte records from the page cache. " +
			"Each round starts a new JVM and joins a new group." + readBefore,
	}, {
		name: "share", title: "Java share consumer", optional: true,
		prepare: javaShareConsumer, rounds: 3, needs: "java",
		about: "`kafka-share-consumer-perf-test` with its defaults reads and accepts 1 GB of 1,000-byte records from the page cache. " +
			"Each round starts a new JVM and joins a new group. The rate includes the wait for its first assignment, one heartbeat interval of 5 s." +
			readBefore,
	}, {
		name: "kcat-consumer", title: "librdkafka consumer",
		prepare: kcatConsumer, needs: "kcat",
		about: "`kcat` with its defaults reads 0.5 GB in 12 partitions from the page cache." + readBefore,
	}}
}

func sharedWorkloads() []workload {
	return []workload{{
		name: "commits", title: "Offset commits",
		prepare: commitOffsets, longWarmUp: true,
		about: "50 built-in clients commit 60,000 offsets, one per request, and each waits for its response.",
	}, {
		name: "join", title: "Joining groups", optional: true,
		prepare: joinGroups,
		about:   "1,000 built-in clients join 100 classic groups at once, and send a heartbeat every 20 ms.",
	}, {
		name: "producers", title: "1,000 producers",
		prepare: eachRound(manyProducers),
		about:   "1,000 built-in producers each send 50 batches of ten 100-byte records to one of 12 partitions, one request at a time.",
	}, {
		name: "tail", title: "20 groups on one topic",
		prepare: eachRound(tailGroups),
		about:   "20 consumer groups of one franz-go client each follow four partitions, to which built-in producers write 2 MB/s for 2 s.",
	}, {
		name: "catch-up", title: "Reading from disk beside live writes",
		prepare: catchUp,
		about: "Four built-in consumers read 0.5 GB that was dropped from the page cache, repeatedly, while others write and read 20 MB/s " +
			"for 2 s. Rate and CPU are per old record read. The records have been read before, but are dropped from the cache before every " +
			"pass. The host of a virtual machine may cache the disk.",
	}}
}

func securedWorkloads() []workload {
	return []workload{{
		name: "tls-produce", title: "Writing over TLS",
		prepare: eachRound(securedSmall.round),
		about: "One node with SASL_SSL and the standard authorizer; each system chooses its cipher suite. " +
			"Four built-in producers write 0.6 GB in 16 KiB batches with `acks=1`.",
	}, {
		name: "tls-consume", title: "Reading over TLS",
		prepare: consumption(securedSmall.load, 3, goals{rate: 1, cpu: 0.5}),
		about:   "Four built-in consumers read 0.5 GB from that node's page cache three times." + readBefore,
	}, {
		name: "handshakes", title: "Unfinished handshakes",
		prepare: handshakes, rounds: 3, weirOnly: true, noWarmUp: true,
		about: "Four built-in producers write 20 MB/s to that node while 5,000 connections arrive within 10 s and never finish their " +
			"TLS or SASL handshake. Another process opens them, and takes CPU time on the same machine. The benchmark fails if " +
			"they more than double the median p99.",
	}}
}

func capacityWorkloads() []workload {
	return []workload{{
		name: "cores-produce", title: "Capacity for 16 KiB batches",
		prepare: eachRound(capacitySmall.round), variant: true,
		about: "Four built-in producers write 0.75 GB to 12 partitions of one node.",
	}, {
		name: "cores-zstd", title: "Capacity for small compressed records",
		prepare: eachRound(capacityZstd.round), variant: true,
		about: "Four built-in producers write 0.3 GB of 185-byte records to that node, in zstd batches of 64 KiB before compression.",
	}, {
		name: "cores-consume", title: "Capacity for reads",
		prepare: consumption(defaultLoad, 4, goals{rate: 1, cpu: 1}), variant: true,
		about: "Four built-in consumers read 0.5 GB from that node's page cache four times." + readBefore,
	}}
}

func partitionWorkloads() []workload {
	const about = "Three new nodes with empty topics of 5,000 partitions and three replicas. After 30 s of rest, their idle CPU is measured " +
		"for 60 s. Then a node that is not the active controller is killed and restarted three times, and the active controller once. " +
		"The times include asking about every partition."
	return []workload{{
		name: "partitions-60k", title: "60,000 partitions", about: about,
		prepare: idlePartitions(goalPartitions), rounds: 1, noWarmUp: true, weirOnly: true,
	}, {
		name: "partitions-200k", title: "200,000 partitions", about: about,
		prepare: idlePartitions(200_000), rounds: 1, noWarmUp: true, weirOnly: true, optional: true, variant: true,
	}}
}

func largeWorkloads() []workload {
	return []workload{{
		name: "many", title: "10,000 partitions", optional: true,
		prepare: eachRound(manyPartitions), rounds: 1, noWarmUp: true,
		about: "Three new nodes with 10,000 partitions of three replicas each, and built-in clients. The systems run one after the other.",
	}, {
		name: "sustained", title: "20 GB with retention",
		prepare: eachRound(sustained), rounds: 1, noWarmUp: true,
		about: "Four built-in producers write 20 GB, or for 70 s at most, in 64 KiB batches to 12 partitions of a new node. " +
			"Segments roll at 256 MiB, and retention keeps 256 MiB per partition.",
	}, {
		name: "scaling", title: "Ten times the size",
		prepare: eachRound(scaling), rounds: 3, noWarmUp: true, weirOnly: true,
		about: "How many times as much a new node spends on 3,000 partitions as on 300 (created and written once), on 2,000 connections as " +
			"on 200 (ten writes each), and on 1 GB as on 0.1 GB (written and read), with built-in clients. Linear growth gives 10.",
	}, {
		name: "tiered", title: "Tiered storage",
		prepare: eachRound(tiered), rounds: 1, noWarmUp: true, weirOnly: true, optional: true, needs: cmp.Or(os.Getenv("WEIR_SEAWEED"), "weed"),
		about: "Three new nodes upload 10 GB in three partitions with segments of 128 MiB to SeaweedFS, behind a proxy that adds 50 ms to " +
			"each request. One franz-go consumer with its defaults reads one partition from there, while built-in producers write 5 MB/s " +
			"for 5 s, three times each. Then a node starts with an empty disk. Store, proxy and consumer share the cores with the nodes, " +
			"at the lowest priority.",
	}, {
		name: "mirror", title: "Mirroring, beside MirrorMaker 2",
		prepare: eachRound(mirroring), rounds: 1, noWarmUp: true, optional: true, needs: "java",
		about: "One Weir node mirrors 12 partitions from another on loopback. On the other side MirrorMaker 2 copies them from such a node " +
			"to one Apache Kafka node. All have default settings. CPU and memory are those of " +
			"the destination and MirrorMaker together. Three times, built-in producers write 0.3 GB in 16 KiB batches, and then 5 MB/s " +
			"for 5 s. The lag runs from when a write to the source is due until a consumer of the destination has it.",
	}}
}

func siteWorkloads() []workload {
	const links = "Each node has a network namespace, and the links between sites carry 250 Mbit/s with a round trip of 80 ms. "
	all := []workload{{
		name: "site-loss", title: "Losing a site of a stretch cluster", prepare: eachRound(siteLoss),
		about: links + "With `weir.min.insync.racks=2`, each of three sites is cut off ten times, and the link between two sites " +
			"with brokers four times. A row is the longest time without an acknowledged write on any " +
			"partition, including the site's return. The built-in producers reach both sides, and offer an overdue record to every " +
			"broker. The benchmark fails if an acknowledged record is missing afterwards.",
	}, {
		name: "site-failover", title: "Losing the source of a mirror", prepare: eachRound(mirrorFailover),
		about: "Over the same links, three nodes mirror six partitions from another site, which is cut off ten times. The time runs from " +
			"the start of `weir mirror --failover --execute` until a new franz-go client has written to every partition. The " +
			"source takes 600 records a second throughout. The benchmark fails unless the mirror has them at their offsets without a " +
			"gap up to the cut, followed by the new ones, and the source has them all.",
	}, {
		name: "site-followers", title: "Followers on a long link", prepare: eachRound(longLinkFollowers),
		about: "A broker with default settings copies 0.6 GB from another site, timed from the reassignment until it is in sync. " +
			"The benchmark fails if the full link causes an election, a fenced broker or a shrinking ISR. One TCP stream then sends as much.",
	}, {
		name: "site-mirrors", title: "Mirrors on a long link", prepare: eachRound(longLinkMirrors),
		about: "Three nodes with default settings mirror 0.6 GB from another site.",
	}}
	for i := range all {
		all[i].rounds, all[i].noWarmUp, all[i].weirOnly, all[i].needs = 1, true, true, "nft"
	}
	return all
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
			byGroup := (len(o.only) == 0 && !g.privileged || slices.Contains(o.only, g.name)) && (w.quick || !o.quick) && (!w.optional || o.short)
			runnable := (!o.smoke || w.inSmokeTest()) && (!w.weirOnly || slices.Contains(o.sides, weirSide))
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
