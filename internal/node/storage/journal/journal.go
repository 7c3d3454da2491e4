package journal

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/segment"
)

const (
	// defaultCheckpointBytes is the size at which a file is checkpointed. A larger file would take longer to replay,
	// and a smaller one would let each sync of a checkpoint cover fewer records.
	defaultCheckpointBytes = 32 << 20
	// defaultCheckpointAge is the age at which a file is checkpointed. It bounds how long the journal keeps a copy of a
	// record that was deleted from its log.
	defaultCheckpointAge = time.Minute
	// MaxOwnSyncs is how many logs sync their own files at a time. More would not be faster, and everything else that
	// needs the disk would wait behind them.
	MaxOwnSyncs = 8
)

// FilePrefix begins the names of the journal's files.
const FilePrefix = ".weir-journal-"

// ErrStopped is the error of a journal after Stop.
var ErrStopped = errors.New("the journal is closed")

// Options opens a Journal.
type Options struct {
	FS          vfs.FS
	Dir         string
	DirID       uuid.UUID
	MetadataLog string // the folder of the node's metadata log; see guard.go
	Clock       clock.Clock
	Rand        io.Reader
	Logger      *slog.Logger
	// Incomplete is called if the logs may lack records that were durable: the journal is missing or damaged, or a log
	// does not fit its copies. Open calls it, except for a log whose replay a full disk has delayed. That call comes
	// before the log is opened.
	Incomplete func() error
	// RemoveDeleted, if set, is called by Open to free space when a replay lacks it.
	RemoveDeleted func() error
	// StoreRecoveryPoints is called when a checkpoint has flushed its logs.
	StoreRecoveryPoints func() error
	// OnSlowed, if set, is called after a checkpoint that has made writers wait, with the rate that it has allowed.
	OnSlowed func(logs int, bytesPerSecond int64)
	Pace     Pace
}

// Pace scales the journal's thresholds down, so that the short runs of a simulation reach them. A broker uses the zero
// value.
type Pace struct {
	Bytes     int64         // a checkpoint begins when a file holds this much
	Age       time.Duration // or something this old
	ManyLogs  int64         // a checkpoint of this many logs sets the pace of the rounds
	LargeTail int64         // from this size a tail may be synced in place
}

func (o *Options) filePath(i int) string { return filepath.Join(o.Dir, fmt.Sprint(FilePrefix, i)) }

// Log is what the journal needs of a log. All methods but Flush are called during a round, so they must not wait for
// one.
type Log interface {
	// Describe returns the folder's name, the topic id, and whether those may not be on disk yet.
	Describe() (folder string, topicID uuid.UUID, isNew bool)
	// Classify returns the topic whose share the records use up, or "" if they must never be postponed; see pacing.go.
	// It also reports whether a transaction marker is among the records that are not durable.
	Classify() (topic string, hasMarker bool)
	// ReadTail fills in the records that are not durable. It reports false if the log has to sync them itself.
	ReadTail(t *Tail) bool
	// FindSynced returns the active segment, and the offset up to which the log has synced its own files.
	FindSynced() (base, end int64, ok bool)
	// MarkDurable says that the tail which ReadTail has returned in this round is now synced in the journal.
	MarkDurable(end int64)
	// Flush syncs the records in the log's own files up to an offset. If all is set, it also syncs the indexes, the
	// snapshots and the leader epochs.
	Flush(end int64, all bool) error
}

// Tail is the records at the end of a log that are not durable yet. Its slices are reused.
type Tail struct {
	End   int64
	Runs  []Run
	Bytes []byte // of all runs, in order
}

// Run is a part of a Tail that lies in one segment.
type Run struct{ Base, Pos, Len int64 }

// Journal serves one log directory. It is safe for concurrent use. It has no goroutine for rounds. A caller adds its
// work to the next round, and runs that round itself if none is running. So all the callers that arrive during one sync
// share the next.
type Journal struct {
	o        Options
	ownSyncs chan struct{}
	filled   chan struct{} // wakes the checkpoints
	pressed  atomic.Bool   // the active file has filled up during a checkpoint
	pacing   pacing
	inPlace  inPlace
	kept     ring

	waits, waited atomic.Int64 // see Waits

	old inherited // what is left of the last run

	w writer // only for the goroutine that runs a round

	mu                sync.Mutex
	ended             sync.Cond // of a round
	started, finished uint64    // counts of rounds; they differ while one is running
	next              requests
	voiding           int    // voids that are requested, and not durable
	voided            uint64 // the last round that has written all of its voids
	shortage          error  // the last error that has kept a round from writing its voids
	failed            error  // once it is set, no round begins
}

// requests is the work of a round, in the order in which it is done. Voids come first, because a later entry may be for
// a log that has taken the name or the offsets of what they withdraw.
type requests struct {
	voids  []void
	chores []func() error
	synced []Log
	offers []*offer
}

// offer is one call of SyncOrPostpone.
type offer struct {
	logs      []Log
	turn      Turn
	postponed []bool // for each log; nil if there is none
}

// void is a request to withdraw the copies of a log's segments that begin below an offset.
type void struct {
	log     Log
	below   int64
	retired bool // its folder has been renamed or removed
}

// Sync copies the tails of logs to the journal, syncs it, and calls MarkDurable for them. The journal may decline a
// log, which the caller notices because that log is still not durable.
func (j *Journal) Sync(logs []Log) { j.SyncOrPostpone(logs, Now) }

// SyncOrPostpone is like Sync, but may postpone logs; see pacing.go. It reports that for each log, or returns nil if it
// has postponed none. The caller should offer those again soon. Syncing their own files instead would slow the
// checkpoint that they are waiting for.
func (j *Journal) SyncOrPostpone(logs []Log, turn Turn) (postponed []bool) {
	defer j.countWait(j.o.Clock.Now())
	o := &offer{logs: logs, turn: turn}
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(logs) > 0 {
		j.next.offers = append(j.next.offers, o)
	}
	j.awaitRoundLocked()
	if j.failed != nil { // the round may still be running, and writing to o
		return nil
	}
	return o.postponed
}

// SyncApart calls sync, which syncs a log's own files, as soon as fewer than MaxOwnSyncs such calls are running.
func (j *Journal) SyncApart(sync func() error) error {
	defer j.countWait(j.o.Clock.Now())
	j.ownSyncs <- struct{}{}
	defer func() { <-j.ownSyncs }()
	return sync()
}

// NoteSynced tells the journal that a log has synced the records in its own files. The next round stores that as an
// entry without bytes, so a start after a crash knows that they need not be written again. The entry also puts the log
// on the list of a checkpoint, which syncs its indexes.
func (j *Journal) NoteSynced(log Log) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.next.synced = append(j.next.synced, log)
}

// Void durably withdraws the copies of a log's segments that begin below an offset. The log must have synced them.
func (j *Journal) Void(log Log, below int64) error {
	j.addVoid(void{log: log, below: below})
	return j.AwaitVoids()
}

// Retire withdraws the copies of a log whose folder has been renamed or removed. It does not wait; see AwaitVoids.
func (j *Journal) Retire(log Log) {
	j.old.forget(log)
	j.addVoid(void{log: log, below: math.MaxInt64, retired: true})
}

func (j *Journal) addVoid(v void) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.next.voids = append(j.next.voids, v)
	j.voiding++
}

// AwaitVoids waits until all voids that were requested before the call are durable. If a shortage has prevented that,
// it returns the shortage, and the voids stay queued for the next round.
func (j *Journal) AwaitVoids() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.voiding == 0 {
		return nil
	}
	before := j.started
	j.awaitRoundLocked()
	if j.failed == nil && j.voided <= before {
		return j.shortage
	}
	return j.failed
}

// Create creates the files now, so that the next start takes their absence for a loss.
func (j *Journal) Create() error { return j.runChore(j.w.create) }

// Err returns why the journal has failed or stopped, or nil. A failure means that the disk has failed.
func (j *Journal) Err() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.failed
}

// runChore runs a function as part of a round. The function thus has the files to itself, and the round syncs what it
// writes.
func (j *Journal) runChore(chore func() error) error {
	var result error
	ran := false
	j.mu.Lock()
	defer j.mu.Unlock()
	j.next.chores = append(j.next.chores, func() error {
		result, ran = chore(), true
		return result
	})
	j.awaitRoundLocked()
	switch {
	case j.failed != nil:
		return j.failed
	case !ran:
		return j.shortage
	}
	return result
}

// awaitRoundLocked returns when a round that began after the call has ended, or when the journal has failed. A round
// that is already running does not count, because it has taken its work before the caller added its own.
func (j *Journal) awaitRoundLocked() {
	for want := j.started + 1; j.finished < want && j.failed == nil; {
		if j.started > j.finished {
			j.ended.Wait()
			continue
		}
		j.runRoundLocked()
	}
}

func (j *Journal) runRoundLocked() {
	work := j.next
	j.next = requests{}
	j.started++
	j.mu.Unlock()
	err := j.w.runRound(work)
	j.mu.Lock()
	j.finished++
	switch {
	case err == nil:
		j.voiding -= len(work.voids)
		j.voided = j.finished
	// The round has stopped at the patches or the voids. Nothing may be written before those, so the voids go to the
	// next round. The logs that have waited sync their own files.
	case isShortage(err):
		j.shortage = err
		j.next.voids = append(work.voids, j.next.voids...)
	case j.failed == nil:
		j.failed = fmt.Errorf("journal of %s: %w", j.o.Dir, err)
	}
	if j.failed != nil {
		j.w.close()
	}
	j.ended.Broadcast()
}

// Stop closes the files and writes nothing, as a killed process does. It does not wait for a round.
func (j *Journal) Stop() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed == nil {
		j.failed = ErrStopped
	}
	if j.started == j.finished {
		j.w.close()
	}
	j.ended.Broadcast()
}

// Remove stops the journal and removes its files. All open logs must be synced. The caller syncs the directory.
func (j *Journal) Remove() error {
	err := j.FlushInherited()
	j.Stop()
	if err != nil {
		return err
	}
	for i := range 2 {
		err = errors.Join(err, vfs.IgnoreMissing(j.o.FS.Remove(j.o.filePath(i))))
	}
	if err != nil {
		return err
	}
	return j.o.FS.RemoveAll(j.o.guardPath())
}

// judgeSync marks the error of a sync as a failure of the disk, even if it says that the disk is full. Linux does not
// write those bytes again, so unlike a shortage it must not be retried.
func judgeSync(err error) error {
	if err == nil || vfs.OutOfDescriptors(err) {
		return err
	}
	return fmt.Errorf("%w: %w", segment.ErrWriteback, err)
}

// ignoreShortage is for work that the next checkpoint tries again.
func ignoreShortage(err error) error {
	if isShortage(err) {
		return nil
	}
	return err
}

// isShortage reports whether an operation has lacked disk space or file descriptors, and may simply be tried again.
func isShortage(err error) bool {
	return (vfs.OutOfSpace(err) || vfs.OutOfDescriptors(err)) && !errors.Is(err, segment.ErrWriteback)
}
