// Package dirs keeps the log directories of one node (log.dirs): whose they are, which logs stand in them, and what is
// checkpointed about those logs.
//
//	LOGDIR/
//	  .lock                              held while the process runs; also excludes an Apache Kafka
//	  meta.properties                    cluster, node and directory id: checked by Open
//	  .kafka_cleanshutdown               written by Close, consumed by Find
//	  recovery-point-offset-checkpoint   written by WriteRecoveryPoints
//	  log-start-offset-checkpoint        written by WriteLogStarts, and before a changed log start takes effect
//	  replication-offset-checkpoint      written by WriteHighWatermarks
//	  cleaner-offset-checkpoint          written by SetCleaned
//	  .weir-holders                      in the metadata directory: which broker incarnations have held it, see holdersFile
//	  .weir-flushed                      the topics whose acknowledged records are on disk, see flushMark
//	  .weir-journal-0, -1                copies of the records that their logs have not synced, see storage/journal
//	  .weir-in-use.…/                    keeps Apache Kafka out while there is a journal, see journal.GuardFolder
//	  TOPIC-N/                           a partition's log: opened by Load, made by Create
//	  TOPIC-N.UUID-future/               a copy on its way from another directory: opened by Load
//	  TOPIC-N.UUID-delete/               removed after file.delete.delay.ms
//	  TOPIC-N.UUID-stray/                a log that no metadata knows, or records that recovery set aside: kept for the operator
//	  anything else                      left alone
//
// The life of a Set: Open takes the locks and checks identities, Find lists the logs and Load opens them, the owner calls the
// checkpoint writers and Tick of each Dir, Close stops cleanly. After a crash, when Load may take minutes, all of
// that may be called while it runs. A Set starts goroutines only inside Find, Load and Close, and they are gone when those
// return.
//
// # What goes offline
//
// A corrupt log takes its partition offline and nothing else (Failures). A failed disk operation takes its directory
// offline: its logs leave the registry, the owner is told once (Options.Offline), the other directories go on. A full
// disk takes nothing offline.
package dirs
