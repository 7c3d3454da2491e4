// Package mirroring tests weir mirror with real releases of Apache Kafka as the source, and as the successor of a promoted cluster.
//
// All tests belong to make test-mirroring; they download the releases that they need.
package mirroring
