// Package migration tests weir adopt, the replacement of Apache Kafka in place, the takeover of ZooKeeper-mode clusters,
// and the commands of the manual's pages on migration, routine work, the first cluster, the tour and the concepts.
//
// Tests that need Kafka or a shell belong to make test-migration; they download the releases that they need.
package migration
