// Package migration tests weir adopt, the replacement of Apache Kafka in place, and the commands of docs/operate/migration.md and
// docs/operate/routine.md.
//
// Tests that need Kafka or a shell belong to make interop; they download the releases that they need.
package migration
