// Package telemetry tests client telemetry from a real client through a node to a collector.
package telemetry
