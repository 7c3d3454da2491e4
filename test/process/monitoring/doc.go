// Package monitoring tests the metrics of a cluster, and the dashboard and alert rules in the folder monitoring.
// TestPrometheus and TestAlertsOnGivenSeries need prometheus and promtool; the rest needs only Go.
//
//	go test ./test/process/monitoring -short -rewrite    write the list in docs/reference/metrics.md again
package monitoring
