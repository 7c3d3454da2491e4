package dirs

import (
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/vfs/space"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
)

// Dir is one log directory. It owns its logs, checkpoints, deletions and reserve. The locks that are held during file
// operations are all its own, so a disk that hangs delays no other.
//
// The order of locks is: retries, those of a log, writeMu, Set.mu, mu. Under the last three, use only the methods of
// a log that take no lock. That is why a checkpoint never waits for a flush.
type Dir struct {
	Path string
	ID   uuid.UUID // directory.id; zero when the directory was offline from the start

	// Applying is for the goroutine that applies metadata to the directory's logs.
	Applying      Activity
	checkpointing Activity
	faulty        atomic.Bool
	progressed    atomic.Bool // a checkpoint has ended since faulty was set

	// These fields are fixed once Find has returned.
	set    *Set
	o      *Options
	log    *slog.Logger
	data   bool            // it is one of log.dirs, and not only the metadata directory
	lock   io.Closer       // nil when offline from the start
	linked map[string]bool // the paths of logs that are symbolic links, perhaps to another volume
	gate   *space.Gate     // nil without a reserve

	journal   atomic.Pointer[journal.Journal] // nil until Find has replayed it
	isLoading atomic.Bool                     // Find has listed logs that Load has yet to try

	retries       retries
	reserveFailed atomic.Bool   // a failure of the reserve was logged, and lasts
	free, total   atomic.Uint64 // see RecordSpace

	markMu   sync.Mutex  // held while the flush mark is read or changed
	stopping atomic.Bool // see NoteStopping

	// writeMu is held while a checkpoint or the inventory is written. It guards the fields that describe those files.
	writeMu    sync.Mutex
	onDisk     map[string]checkpoint.Offsets // by file name
	tables     map[string]*table             // by file name; the map itself is fixed
	saved      inventory
	pointsLost bool // the recovery point checkpoint must not be replaced yet; see restorePoints

	// mu guards the remaining fields. It is never held during a file operation.
	mu sync.Mutex
	// kept has the checkpoint entries of the logs that are not open, by file name, so that a repair finds them.
	kept     map[string]checkpoint.Offsets
	layout   uint64             // counts the changes of kept, and the logs that have left
	cleaned  checkpoint.Offsets // the content of cleaner-offset-checkpoint
	learned  map[string]int64   // how far Weir's own cleaner has come; see trustedLocked
	doomed   []doomed
	fresh    []fresh // the logs that were created since the last SyncNames
	renamed  bool    // logs were renamed since then
	unsynced bool    // that call met a full disk

	// These fields change under both Set.mu and mu, so either is enough to read them.
	failed      error // why the directory is offline
	current     map[checkpoint.TopicPartition]*entry
	future      map[checkpoint.TopicPartition]*entry
	logsOfTopic map[string]int
}

func newDir(s *Set, path string) *Dir {
	return &Dir{
		Path:          path,
		Applying:      Activity{clock: s.o.Clock, limit: ApplyStallTime},
		checkpointing: Activity{clock: s.o.Clock, limit: checkpointStallTime},
		set:           s,
		o:             &s.o,
		log:           s.log,
		onDisk:        map[string]checkpoint.Offsets{},
		tables:        newTables(),
		kept:          map[string]checkpoint.Offsets{},
		current:       map[checkpoint.TopicPartition]*entry{},
		future:        map[checkpoint.TopicPartition]*entry{},
		logsOfTopic:   map[string]int{},
	}
}

// Tick syncs new names, removes the deleted logs that are due, and opens those that a shortage has kept closed.
// Call it about once a second.
func (d *Dir) Tick(now time.Time) {
	d.SyncNames()
	d.removeDue(now) // this frees the space that the next two need
	d.refillReserve()
	d.retryFailures(now)
}

// ListCopies returns the partitions that are being moved here, in order.
func (d *Dir) ListCopies() []checkpoint.TopicPartition {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.SortedFunc(maps.Keys(d.future), checkpoint.TopicPartition.Compare)
}

func (d *Dir) slotsLocked(future bool) map[checkpoint.TopicPartition]*entry {
	if future {
		return d.future
	}
	return d.current
}

func (d *Dir) addLog(at slot, e *entry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	logs := d.slotsLocked(at.future)
	if logs[at.p] == nil {
		d.logsOfTopic[at.p.Topic]++
	}
	logs[at.p] = e
	for _, t := range d.tables {
		t.changes.Add(e.log)
	}
}

func (d *Dir) removeLog(at slot, e *entry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.layout++
	logs := d.slotsLocked(at.future)
	if logs[at.p] != e { // another log has replaced it
		return
	}
	delete(logs, at.p)
	d.logsOfTopic[at.p.Topic]--
	if d.logsOfTopic[at.p.Topic] == 0 {
		delete(d.logsOfTopic, at.p.Topic)
	}
}
