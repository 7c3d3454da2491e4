// Package bench compares Weir with Apache Kafka, or with another Weir binary, under the same loads on one machine.
// `make bench` runs it, and README.md describes the method.
//
//	workloads.go    the groups and workloads, with their descriptions and goals
//	scenario_*.go   the rounds of the workloads
//	run.go          starting a group's nodes and alternating the rounds
//	warm.go         warming up, and keeping one round from affecting the next
//	meter.go        what a round costs; proc.go reads it from the kernel
//	floor.go        a server that only copies; floorsync.go syncs for it, and child.go runs it as a process
//	bucket.go       an S3 store that only sends files
//	gapwriter.go    writers that measure how long a fault stops writes
//	report.go       results, ratios and goals
//	results.go      saving them; page.go, readme.go, pauses.go and clientpauses.go generate the pages
//	system.go       one node; trio.go three nodes
//	conn.go         the built-in client, with produce.go, fetch.go and batches.go
//
// To add a workload, enter it in workloads.go. Its round calls Bench.throughput or Bench.put, and deletes what it wrote.
package bench
