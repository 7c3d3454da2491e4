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
	// defaultCheckpointBytes bounds a replay, and lets a checkpoint of many logs cover many records of each.
	defaultCheckpointBytes = 32 << 20
	// defaultCheckpointAge bounds how long the journal keeps a record that has left its log.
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
	// Incomplete is called by Open unless there was a journal, and the logs get all that it held. For a log whose
	// replay a full disk has delayed, the call comes before that log is opened.
	Incomplete func() error
	// RemoveDeleted, if set, is called by Open when a replay lacks space.
	RemoveDeleted func() error
	// StoreRecoveryPoints is called when a checkpoint has flushed its logs.
	StoreRecoveryPoints func() error
	// OnSlowed, if set, is called after a checkpoint that has made writers wait, with the rate that it has allowed.
	OnSlowed func(logs int, bytesPerSecond int64)
	Pace     Pace
}

// Pace fits checkpoints into the short runs of a simulation. A broker uses the zero value.
type Pace struct {
	Bytes     int64         // a checkpoint begins when a file holds this much
	Age       time.Duration // or something this old
	ManyLogs  int64         // a checkpoint of this many logs sets the pace of the rounds
	LargeTail int64         // from this size a tail may be synced in place
}

func (o *Options) filePath(i int) string { return filepath.Join(o.Dir, fmt.Sprint(FilePrefix, i)) }

// Log is what the journal needs of a log. A round calls it, except for Flush, so it must not wait for a round.
type Log interface {
	// Describe returns the folder's name, the topic id, and whether those may not be on disk yet.
	Describe() (folder string, topicID uuid.UUID, isNew bool)
	// Classify returns the topic that the records count against, or "" if they must never be postponed. It also reports
	// whether a transaction marker is among those that are not durable.
	Classify() (topic string, hasMarker bool)
	// ReadTail fills in the records that are not durable. It reports false if the log has to sync them itself.
	ReadTail(t *Tail) bool
	// FindSynced returns the active segment, and the offset up to which the log has synced its own files.
	FindSynced() (base, end int64, ok bool)
	// MarkDurable says that the journal holds what ReadTail has returned.
	MarkDurable(end int64)
	// Flush syncs the log's own files up to an offset. Only with all does that include more than the records.
	Flush(end int64, all bool) error
}

// Tail is the end of a log. Its slices are reused.
type Tail struct {
	End   int64
	Runs  []Run
	Bytes []byte // of all runs, in order
}

// Run is a part of a Tail that lies in one segment.
type Run struct{ Base, Pos, Len int64 }

// Journal serves one log directory. It is safe for concurrent use. It has no goroutine for rounds: a caller that finds
// none running runs one, for everybody who waits.
type Journal struct {
	o        Options
	ownSyncs chan struct{}
	filled   chan struct{} // wakes the checkpoints
	pressed  atomic.Bool   // the active file has filled up during a checkpoint
	pacing   pacing
	inPlace  inPlace
	kept     ring

	waits, waited atomic.Int64 // see Waits

	old inherited

	w writer // only for the goroutine that runs a round

	mu                sync.Mutex
	ended             sync.Cond // of a round
	started, finished uint64
	next              requests
	voiding           int    // voids that are requested, and not durable
	voided            uint64 // the last round that has written all of its voids
	shortage          error  // what has last kept a round from doing so
	failed            error
}

// requests is the work of a round, in the order in which it is done.
type requests struct {
	voids  []void
	chores []func() error
	synced []Log
	offers []*offer
}

// offer is one call of Offer.
type offer struct {
	logs      []Log
	turn      Turn
	postponed []bool // for each log; nil if there is none
}

type void struct {
	log     Log
	below   int64
	retired bool // its folder has been renamed or removed
}

// Sync makes the records of logs durable, as far as the journal takes them. It calls MarkDurable for those.
func (j *Journal) Sync(logs []Log) { j.Offer(logs, Now) }

// Offer is like Sync, but may postpone logs; see pacing.go. It reports that for each, or returns nil if there is none.
// The caller offers those again soon, because syncs of their own would slow the checkpoint that they wait for.
func (j *Journal) Offer(logs []Log, turn Turn) (postponed []bool) {
	defer j.countWait(j.o.Clock.Now())
	o := &offer{logs: logs, turn: turn}
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(logs) > 0 {
		j.next.offers = append(j.next.offers, o)
	}
	j.awaitRoundLocked()
	if j.failed != nil { // the round may still be running
		return nil
	}
	return o.postponed
}

// SyncApart runs a sync of a log's own files, once the disk is not crowded with those.
func (j *Journal) SyncApart(sync func() error) error {
	defer j.countWait(j.o.Clock.Now())
	j.ownSyncs <- struct{}{}
	defer func() { <-j.ownSyncs }()
	return sync()
}

// NoteSynced tells the journal that a log has synced its own records. A later round stores that, which spares the next
// start a sync, and a checkpoint then syncs the log's other files.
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

// AwaitVoids waits until the earlier calls of Retire have durably taken effect.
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

// runChore runs a function as part of a round, which also syncs what it writes.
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

// awaitRoundLocked returns when a round that has begun after the call has ended, or the journal has failed.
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
	case isShortage(err): // only the voids have been tried, and nothing may be written before them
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

// judgeSync keeps the error of a sync from passing for a full disk, because the bytes will not be written again.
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

func isShortage(err error) bool {
	return (vfs.OutOfSpace(err) || vfs.OutOfDescriptors(err)) && !errors.Is(err, segment.ErrWriteback)
}
