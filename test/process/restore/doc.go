// Package restore tests weir restore with real nodes, and runs the commands of docs/operate/backup.md.
// With WEIR_FULL=1 it also runs the manual's rehearsals with a tier and a mirror.
//
// WEIR_TIERED_SAMPLE may name an archive whose folder bucket was written by Apache Kafka with Aiven's plug-in, and has a topic t
// with 20,080 committed records.
package restore
