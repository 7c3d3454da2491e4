// Package migration tests weir adopt, the replacement of Apache Kafka in place, and the commands of docs/migration.md and
// docs/operations.md.
//
// TestVerdictMatchesStart needs only Go. The others belong to make interop; they download the Kafka releases that they need.
package migration
