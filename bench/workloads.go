package bench

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/common/protocol/batch"
)

// group is a list of workloads that share their nodes.
type group struct {
	name   string
	title  string
	rivals []side // take turns with Weir
	// start starts a side's nodes. If it is nil, every round starts its own, and only one side runs at a time.
	start     func(*Bench)
	warmLimit time.Duration // of the warm-up with all workloads, for each side of Apache Kafka
	workloads []workload
}

func (g group) sides() []side { return append([]side{weirSide}, g.rivals...) }

func hasRival(groups []group, s side) bool {
	return slices.ContainsFunc(groups, func(g group) bool { return slices.Contains(g.rivals, s) })
}

// workload is one table of RESULTS.md.
type workload struct {
	name  string
	title string
	about string // the load and the client
	// prepare does what all rounds share, and returns the function that runs one.
	prepare func(*Bench) func()
	floor   func(*Bench) func()
	goals   []goal
	summary []string // the rows that the manual shows

	rounds      int    // five if 0
	needs       string // a client program outside Go
	noWarmUp    bool
	fewRequests bool // too few to warm a JVM up, so its rounds heed Bench.smallRequests
}

// goal is met if the ratio of Weir's worst round to the best round of any one side reaches its bound.
type goal struct {
	row    string
	bounds bounds
}

type bounds map[side]float64

func eachRound(round func(*Bench)) func(*Bench) func() {
	return func(b *Bench) func() { return func() { round(b) } }
}

// groups returns the default loads in the order of a run.
func groups() []group {
	startTrio := func(b *Bench) { b.startTrio(nil) }
	kafka := []side{kafkaSide}
	return []group{{
		name: "floors", title: "Three nodes, against a minimal server",
		start: startTrio, workloads: floorWorkloads(),
	}, {
		name: "one", title: "One node, against Apache Kafka", rivals: kafka,
		start: (*Bench).startNode, warmLimit: 100 * time.Second, workloads: singleWorkloads(),
	}, {
		name: "three", title: "Three nodes, against Apache Kafka", rivals: kafka,
		start: startTrio, warmLimit: 300 * time.Second, workloads: clusterWorkloads(),
	}, {
		name: "syncs", title: "Durable writes", rivals: []side{unsyncedSide, kafkaSide, syncedKafkaSide},
		start:     func(b *Bench) { b.startTrio(replicatedCoordinators) },
		warmLimit: 120 * time.Second, workloads: syncWorkloads(),
	}, {
		name: "tls", title: "Three nodes with mutual TLS, against Apache Kafka", rivals: kafka,
		start: (*Bench).startTLS, warmLimit: 300 * time.Second, workloads: tlsWorkloads(),
	}, {
		name: "healing", title: "Healing three nodes, against Apache Kafka", rivals: kafka,
		start: startTrio, workloads: healingWorkloads(),
	}, {
		name: "store", title: "Tiered storage",
		start: (*Bench).startTiered,
		workloads: []workload{{
			name: "tiered", title: "Tiered reads", prepare: tieredRead,
			summary: []string{rateRow, cpuRow},
			about: "A built-in consumer reads 1 GB of one partition in batches of 100 KiB, which three nodes have uploaded in segments of 128 MiB. " +
				"The S3 store only sends files, and adds 50 ms to each request.",
		}},
	}, {
		name: "large", title: "Many partitions",
		workloads: []workload{{
			name: "partitions-60k", title: "60,000 partitions", prepare: eachRound(manyPartitions), rounds: 1, noWarmUp: true,
			summary: []string{failoverRow, rejoinRow, idleRow},
			about: "Three new nodes get 12 empty topics of 5,000 partitions, and rest for 30 s. Three times a node is killed and restarted, " +
				"the last time the active controller. A failover ends when the metadata shows a live leader for every partition, and the " +
				"return counts from the restart. The times include asking about every partition.",
		}},
	}}
}

func floorWorkloads() []workload {
	small := production{shape: threeBrokers, load: defaultLoad, bytes: 0.25 * gb}
	large := production{shape: threeBrokers, load: largeLoad, bytes: 0.5 * gb}
	copyGoals := []goal{{cpuRow, bounds{floorSide: 1.5}}}
	return []workload{{
		name: "cluster", title: "Replicating 16 KiB batches",
		prepare: eachRound(small.round), floor: small.onFloor, summary: []string{rateRow, cpuRow},
		goals: append([]goal{{rateRow, bounds{floorSide: 0.8}}}, copyGoals...),
		about: "Six built-in producers write 0.25 GB to 18 partitions, three batches per request.",
	}, {
		name: "cluster-large", title: "Replicating 512 KiB batches",
		prepare: eachRound(large.round), floor: large.onFloor, goals: copyGoals, summary: []string{cpuRow},
		about: "Six built-in producers write 0.5 GB to 18 partitions, three batches per request.",
	}}
}

// singleWorkloads begin with the one that restarts the node, which would undo the warm-up.
func singleWorkloads() []workload {
	zstd, summary := &jsonProduction{codec: batch.Zstd}, []string{rateRow, cpuRow}
	return []workload{{
		name: "start", title: "Starting one node",
		prepare: restart, rounds: 3, noWarmUp: true, summary: []string{startRow, idleRow, privateRow},
		about: "A node with 12 partitions and 10 MB starts after a clean stop, and its memory is read 3 s later. A start has no warm-up.",
	}, {
		name: "json-zstd", title: "Small JSON records with zstd, one node", needs: "kcat", fewRequests: true,
		prepare: zstd.prepare, floor: zstd.onFloor, goals: []goal{{cpuRow, bounds{kafkaSide: 0.5}}}, summary: summary,
		about: "`kcat` writes 600,000 JSON records of about 185 bytes to 12 partitions, in batches of up to 64 KiB before compression. " +
			"The minimal server only decompresses these batches, in memory and with Weir's decompressor.",
	}, {
		name: "consume-first", title: "First read of cached records, one node", fewRequests: true,
		prepare: eachRound(firstRead), rounds: 7, summary: summary,
		goals: []goal{{rateRow, bounds{kafkaSide: 1}}, {cpuRow, bounds{kafkaSide: 0.85}}},
		about: "Four built-in consumers read 0.5 GB in 12 partitions once. The records were written a few seconds earlier.",
	}}
}

// clusterWorkloads begin with the one that sends the most requests, which warms Apache Kafka up further.
func clusterWorkloads() []workload {
	return []workload{{
		name: "latency", title: "franz-go at 1,000 records/s without linger",
		prepare: eachRound(franzLatency), rounds: 3, summary: []string{p50Row, p99Row},
		about: "One franz-go client writes to 12 partitions for 30 s in each round, without compression. A latency runs from when a " +
			"record is due until it is acknowledged, so a stall counts for every record that it delays.",
	}, {
		name: sustainedName, title: "Sustained writes",
		prepare: eachRound(sustainedWrites), rounds: 3, summary: []string{rateRow, cpuRow},
		goals: []goal{{rateRow, bounds{kafkaSide: 1.2}}, {cpuRow, bounds{kafkaSide: 0.5}}},
		about: "Six built-in producers write 16 KiB batches to 18 partitions, until the replicas hold three times " +
			"as much as the kernel may keep unwritten. The first third is not measured. The nodes share one disk.",
	}}
}

// syncWorkloads show what syncs cost. All use franz-go without compression.
func syncWorkloads() []workload {
	cpuGoal, summary := goal{cpuRow, bounds{kafkaSide: 1}}, []string{rateRow, cpuRow}
	rateGoals := func(kafka, syncedKafka float64) []goal {
		return []goal{
			{rateRow, bounds{unsyncedSide: 0.6}},
			{rateRow, bounds{kafkaSide: kafka}},
			{rateRow, bounds{syncedKafkaSide: syncedKafka}},
		}
	}
	return []workload{{
		name: "ack", title: "Waiting for each record",
		prepare: awaitedWrites, rounds: 3, summary: summary, goals: rateGoals(2, 4),
		about: "Sixteen franz-go producers write 300-byte records to 12 partitions for 2 s, and each waits for " +
			"every acknowledgement. All nodes of this group share one disk, whose syncs decide much of the result.",
	}, {
		name: "txn", title: "Small transactions",
		prepare: transactions(fullSpeed), rounds: 3, summary: summary, goals: rateGoals(2, 4),
		about: "Sixteen franz-go producers commit transactions of three 300-byte records to 12 partitions for 2 s.",
	}, {
		name: "commits", title: "Offset commits",
		prepare: offsetCommits, rounds: 3, summary: summary, goals: append(rateGoals(1, 4), cpuGoal),
		about: "Each of 64 franz-go clients commits four offsets at a time to a group of its own, for 2 s.",
	}, {
		name: "stream", title: "A stream of 10 kB records", fewRequests: true,
		prepare: eachRound(streamRecords), rounds: 3, summary: summary, goals: append(rateGoals(1, 1.5), cpuGoal),
		about: "One franz-go producer writes 0.4 GB in keyed records to 12 partitions at full speed, " +
			"and one consumer reads them meanwhile.",
	}, {
		name: "spread", title: "2,000 records/s over 1,000 partitions",
		prepare: spreadRecords, rounds: 3, summary: []string{p50Row, cpuRow},
		goals: []goal{{p50Row, bounds{unsyncedSide: 1.5}}, cpuGoal},
		about: "One franz-go producer writes 200 keyed records of 300 bytes every 100 ms, for 3 s. " +
			"A latency runs from when a record is due until a consumer has it.",
	}}
}

func tlsWorkloads() []workload {
	return []workload{{
		name: "transactions", title: "Small transactions with TLS",
		prepare: transactions(pace{count: 150}), rounds: 3, summary: []string{rateRow, cpuRow},
		about: "Sixteen franz-go producers each commit 150 transactions of three 300-byte records to 12 partitions. " +
			"They may retry a refused write after 100 ms, instead of the default 5 s.",
	}, {
		name: "small-clients", title: "100 clients with TLS and small records", fewRequests: true,
		prepare: smallClients, rounds: 3, summary: []string{cpuRow, p99Row},
		about: "Each franz-go client has its own group and topic of three partitions, and writes five 300-byte " +
			"records a second for 10 s. A latency runs from when a record is due until the client has read it back.",
	}}
}

// healingWorkloads start a new JVM in every round, so they have no warm-up and are only in the full results.
func healingWorkloads() []workload {
	return []workload{{
		name: "return", title: "Return after a kill",
		prepare: returnAfterKill, rounds: 3, noWarmUp: true,
		about: "Each node holds 1.5 GB in 24 partitions, written over two minutes earlier. A round writes " +
			"another 50 MB, kills a node, evicts all logs from the page cache, and starts the node again. " +
			"The time counts from that start. Apache Kafka has no warm-up.",
	}, {
		name: "replace", title: "Replacing a node",
		prepare: replaceNode, rounds: 3, noWarmUp: true,
		about: "A node starts with an empty disk and copies 1.5 GB in 24 partitions, which are not in the page " +
			"cache. Meanwhile a franz-go client writes 200 records a second to another topic. Its latencies count " +
			"from when the node has joined the cluster until it is in all ISRs. Apache Kafka has no warm-up, " +
			"so its latencies include the effect of compiling.",
	}}
}

// siteGroup needs root and namespaces of its own, so it runs only when it is named. pauses.go has its method.
func siteGroup() group {
	return group{name: "sites", workloads: []workload{
		{name: "site-loss", prepare: eachRound(siteLoss), rounds: 1, noWarmUp: true, needs: "nft"},
		{name: "site-followers", prepare: eachRound(longLinkFollowers), rounds: 1, noWarmUp: true, needs: "nft"},
		{name: "site-failover", prepare: eachRound(mirrorFailover), rounds: 1, noWarmUp: true, needs: "nft"},
	}}
}

func defaultWorkloads() (all []workload) {
	for _, g := range groups() {
		all = append(all, g.workloads...)
	}
	return all
}

// selectGroups returns the groups with the rivals and workloads that the options select.
func (o options) selectGroups() ([]group, error) {
	candidates := groups()
	if len(o.only) > 0 {
		candidates = append(candidates, siteGroup())
	}
	var selected []group
	known := []string{pairedName}
	for _, l := range pairedLoads() {
		known = append(known, l.name)
	}
	for _, g := range candidates {
		known = append(known, g.name)
		var kept []workload
		for _, w := range g.workloads {
			known = append(known, w.name)
			named := len(o.only) == 0 || slices.Contains(o.only, g.name) || slices.Contains(o.only, w.name)
			if named && (!o.smoke || w.needs == "") {
				kept = append(kept, w)
			}
		}
		if o.alone || o.baseline != "" {
			g.rivals = slices.DeleteFunc(slices.Clone(g.rivals), side.isKafka)
		}
		if o.baseline != "" {
			g.rivals = append(g.rivals, baselineSide)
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
