// Package monitoring tests the metrics of a cluster, and the dashboard and rules in the folder monitoring.
// The tests that -short skips need prometheus and promtool; the rest need only Go.
//
//	go test ./test/process/monitoring -short -rewrite    write the list in docs/reference/metrics.md again
package monitoring
