// Package tiering tests tiered storage with real processes. TestDirectoryStore needs only Go, and TestS3 needs SeaweedFS.
// The replacement of a tiered Apache Kafka cluster is in test/kafka/migration.
//
// TestSample runs when WEIR_TIERED_SAMPLE names an archive that is not part of this repository. It holds the folders data and
// bucket, which Apache Kafka 4.3.1 wrote with Aiven's plug-in 1.0.0.
package tiering
