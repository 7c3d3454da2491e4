// Package perf is what the tools that measure have in common.
//
//	latencies.go  how long things took, and percentiles of it
//	pace.go       a rate that is not to be exceeded
//	traffic.go    what --print-metrics prints
//	date.go       the date formats of Java
package perf
