// Package journal makes the small appends to all logs of a directory durable with one sync.
//
// A log is written as it would be without a journal, and the journal is read only after a crash. It has four
// operations:
//
//   - A round copies the tail of each waiting log, which is its records that are not durable yet, to the journal. It
//     then syncs only the journal (writer.go).
//   - A checkpoint syncs the logs themselves, and then releases the file with their copies (checkpoint.go).
//   - A void withdraws the copies of a segment, by overwriting one byte of the declaration that they refer to
//     (format.go).
//   - A replay follows an unclean stop. It writes the copies back to their segments before any log is recovered
//     (replay.go), and leaves their sync to the checkpoints (inherited.go).
//
// There are two files, which take turns: rounds go to the active one while a checkpoint empties the other. They are
// created when they are first needed, and a clean stop removes them.
//
// The journal may decline any log, as it does when it is full. That log then syncs its own files, so no commit depends
// on space in the journal. A log with a large tail prefers that anyway (inplace.go). Thousands of logs cannot afford
// it, so the heaviest topics are slowed before the journal is full (pacing.go).
//
// # Invariants
//
//  1. A tail begins where its log is already durable. So what is durable is always a prefix of the log, however rounds
//     and the log's own syncs alternate.
//  2. A log hears that its tail is durable only after the round's sync. A round begins only after the one before has
//     ended, and none follows a failed sync. So only the last round can be torn, and a bad block that a later round
//     follows is damage.
//  3. Entries go only to the file with the newest generation, and never after a block that could not be written. So a
//     replay meets them in the order of the appends, and finds the declaration of each.
//  4. A file is released only when each of its logs has synced those records itself. The file takes no entries once its
//     checkpoint has listed those logs.
//  5. The copies of a segment are voided before it is cut or replaced, and before its log's name is used again. So a
//     replay brings back nothing that was removed.
//  6. A replay fills in missing and damaged bytes, and never changes an intact batch. If a log does not fit its copies,
//     or the journal is damaged or missing, Options.Incomplete is called, and the broker no longer claims to have every
//     record that it has confirmed.
//  7. No program that ignores the journal has changed the logs since the crash, or else the node refuses to start
//     (guard.go).
//
// The logs keep their side of 1 and 5 in journaled.go of package storage. The code asserts 3 and 4, and that a round
// confirms only records that it has copied and that the log still has.
//
// # An example
//
// The segments of logs a and b are synced up to offsets 100 and 40. A range excludes its end.
//
//	event                           the journal holds                     a is durable to  b is durable to
//	a appends 100-103, b 40-42                                            100              40
//	round 1                         a 100-103, b 40-42                    103              42
//	a appends 103-105; round 2      a 100-103, b 40-42, a 103-105         105              42
//	b prepares to truncate to 41:
//	  it syncs its segment          a 100-103, b 40-42, a 103-105         105              42
//	  round 3 voids its copies      a 100-103, a 103-105                  105              42
//	  it truncates and syncs        a 100-103, a 103-105                  105              41
//	a appends 105-106               a 100-103, a 103-105                  105              41
//
// Now the power fails, and the segment of a ends at 101. The replay compares both copies with it, and writes 101-105.
// Offset 105 is lost, but this replica had not confirmed it. Without the void, the replay would also have restored
// offset 41 of b, which the leader does not have.
//
// Had the power stayed on, a checkpoint would have begun once the file held 32 MiB or was a minute old. It would have
// sent the rounds to the other file, synced the segment of a, and released the first file.
//
// # Why not sync each log
//
// That needs no journal and writes each byte once, and it is what happens to large tails. But it takes a sync for each
// partition that has received a record, and several for a partition's first record. So the wait for a commit grows with
// the number of busy partitions, however little they write. A round takes one sync for all of them, and a checkpoint
// one for each log that covers up to a minute of its appends.
//
// Nor does the journal take every append. For large tails it saves no time, and doubles the bytes that the disk has to
// write.
package journal
