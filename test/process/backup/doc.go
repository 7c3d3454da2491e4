// Package backup tests weir backup and both kinds of restore with real nodes. WEIR_SEED chooses the faults and kills.
//
// The short form backs up Weir to a directory. The usual form adds SeaweedFS (go doc ./test/harness/seaweed), Apache
// Kafka as the source, and an application of Kafka Streams. WEIR_FULL=1 triples the faults.
package backup
