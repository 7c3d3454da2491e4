// Package dumplog is the command kafka-dump-log: it prints what stands in the files of a log directory. It reads files, never a
// broker, and opens them for reading only.
//
//	dumplog.go   flags, and one file after the other
//	log.go       segments, snapshots of the metadata log: batches and their records
//	index.go     offset and time indexes, compared with the segment that they belong to
//	state.go     aborted transactions and producers
//	decode.go    the records of Kafka's own topics as JSON
//	frame.go     the frame around records of metadata and tiered storage; schemas.go which message a type is
//	members.go   what consumers tell one another by way of their coordinator
//	remote.go    the records of tiered storage
//	findings.go  what does not fit together, told at the end
package dumplog
