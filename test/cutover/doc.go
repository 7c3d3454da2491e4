// Package cutover tests weir mirror between two nodes of Weir. It needs only Go; test/mirroring has Apache Kafka as the source.
package cutover
