// Package bench compares Weir with Apache Kafka, or with another Weir binary, under the same loads on one machine.
// `make bench` runs it, and README.md describes the method.
//
//	workloads.go    the groups and workloads, with their descriptions and goals
//	scenario_*.go   the rounds of the workloads
//	run.go          starting a group's nodes and alternating the rounds
//	warm.go         warming up, and keeping one round from affecting the next
//	meter.go        what a round costs; proc.go reads it from the kernel
//	paired.go       loading two clusters at once; pairedloads.go has the loads, and pairedclients.go their clients
//	pairedwarm.go   their warm-up; pairedmeter.go reads their counters, and pairedpage.go shows their results
//	interval.go     the mean of paired ratios, and its confidence interval
//	cgroup.go       capping a cluster; interrupt.go cleans up after a signal
//	disk.go         the bytes that the disk writes
//	floor.go        a server that only copies; floorsync.go syncs for it, and child.go runs it as a process
//	bucket.go       an S3 store that only sends files
//	gapwriter.go    writers that measure how long a fault stops writes
//	report.go       results, ratios and goals
//	results.go      saving them; page.go, readme.go, pauses.go and clientpauses.go generate the pages
//	system.go       one node; trio.go three nodes
//	conn.go         the built-in client, with produce.go, fetch.go and batches.go
//
// To add a workload, enter it in workloads.go. Its round calls Bench.throughput or Bench.put, and deletes what it wrote.
// A paired load goes into pairedloads.go, and usually needs only a connector for writeLoad.
package bench
