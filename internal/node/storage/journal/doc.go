// Package journal makes the small appends to all logs of a directory durable with one sync.
//
// A log is written as it would be without a journal. A round then copies the unsynced ends of the waiting logs to the
// journal, and syncs only that. A checkpoint later syncs the logs themselves, and releases their copies. After an
// unclean stop, Open writes the copies back to where they belong, before any log is recovered. It leaves
// their sync to the checkpoints; see inherited.go.
//
// A log with much to sync syncs its own files, so that it is written once; see inplace.go. So does any log that the
// journal declines, as it does when it is full. Thousands of logs cannot afford that. So if they fill the journal
// faster than a checkpoint empties it, the heaviest topics wait before it is full; see pacing.go.
//
// # What keeps a replay right
//
//   - A copy begins where the log is already durable, so what is durable is always a prefix of the log.
//   - The copies of a segment are voided before it is cut or replaced, and before its log's name is used again.
//   - After an unclean stop, a log that had no copies first syncs its own files, which may hold an unsynced truncation.
//   - No program that ignores the journal has changed the logs since, or else the node refuses to start; see guard.go.
//   - A replay fills in missing and damaged bytes, and never changes an intact batch.
//
// # Files
//
// There are two files, which take turns: rounds go to one while a checkpoint empties the other. format.go has their
// layout. They are created when they are first needed, and a clean stop removes them.
package journal
