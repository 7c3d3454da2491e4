package journal

import (
	"errors"
	"io"
	"slices"

	"weir/internal/common/base/invariant"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/base/wake"
)

// maxBlock is the size at which a round writes what it has so far, which bounds its memory.
const maxBlock = 512 << 10

// writer runs the rounds. Only the goroutine that is running one may use it.
type writer struct {
	j *Journal
	o *Options

	active, other *file // nil until the files are created
	generation    int64

	// The current round.
	start  int64  // the position of its first block
	block  []byte // the bytes that are to be written at active.used
	taken  []taken
	copied int          // how many of taken are in blocks that have been written
	seen   map[Log]bool // so that a log that several callers name is added once
	tail   Tail
	share  int64 // see findShare; 0 until it is needed
}

// taken is a log whose tail is in the current round, and the end of that tail.
type taken struct {
	log Log
	end int64
}

// runRound writes the work of a round, syncs it, and tells the logs whose tails were written. A shortage that stops the
// entries is no error, because the remaining logs sync their own files. It returns a shortage only if it could not
// write the patches or the voids.
func (w *writer) runRound(work requests) error {
	if err := w.writePatches(); err != nil {
		return err
	}
	if err := w.writeVoids(w.j.old.extend(work.voids)); err != nil {
		return err
	}
	for _, chore := range work.chores {
		if err := chore(); err != nil && !isShortage(err) {
			return err
		}
	}
	w.taken, w.copied = w.taken[:0], 0
	if err := w.writeEntries(work); err != nil && !isShortage(err) {
		return err
	}
	if w.active == nil {
		return nil
	}
	w.j.pacing.used.Store(w.active.used)
	if err := errors.Join(w.other.sync(), w.active.sync()); err != nil {
		return err
	}
	for _, t := range w.taken[:w.copied] {
		t.log.MarkDurable(t.end)
	}
	clear(w.taken)
	return nil
}

func (w *writer) writeVoids(voids []void) error {
	// The renaming or removal of a folder must be durable before its void. Otherwise a power cut could bring back the
	// old folder, in the place of a new log that only the journal holds.
	if slices.ContainsFunc(voids, func(v void) bool { return v.retired }) {
		if err := judgeSync(w.o.FS.SyncDir(w.o.Dir)); err != nil {
			return err
		}
	}
	if w.active == nil {
		return nil
	}
	for _, v := range voids {
		if err := errors.Join(w.other.void(v.log, v.below), w.active.void(v.log, v.below)); err != nil {
			return err
		}
	}
	return nil
}

// create opens the files, and creates them if they are not there.
func (w *writer) create() error {
	if w.active != nil {
		return nil
	}
	if err := w.o.storeGuards(); err != nil {
		return err
	}
	var files [2]*file
	for i := range files {
		path := w.o.filePath(i)
		there, err := vfs.Exists(w.o.FS, path)
		if err == nil && !there {
			err = vfs.WriteHint(w.o.FS, path, header{}.appendTo(nil))
		}
		if err == nil {
			files[i], err = openFile(w.o.FS, path)
		}
		if err != nil {
			closeFiles(files[0])
			return err
		}
	}
	// Files that exist need this too, because the process that created them may have died before its sync.
	if err := w.o.FS.SyncDir(w.o.Dir); err != nil {
		closeFiles(files[:]...)
		return err
	}
	w.active, w.other = files[0], files[1]
	return nil
}

func (w *writer) close() {
	closeFiles(w.active, w.other)
	w.active, w.other = nil, nil
}

func closeFiles(files ...*file) {
	for _, f := range files {
		if f != nil {
			f.Close() // its error does not matter, because all that was confirmed has been synced
		}
	}
}

// writeEntries writes the entries of a round to the active file, without syncing them.
func (w *writer) writeEntries(work requests) error {
	if len(work.synced)+len(work.offers) == 0 {
		return nil
	}
	if err := w.create(); err != nil {
		return err
	}
	w.switchIfFull()
	w.start, w.block = max(w.active.used, int64(headerLen)), w.block[:0]
	err := w.addAllSynced(work.synced)
	if err == nil {
		err = w.addOffers(work.offers)
	}
	if err != nil && !isShortage(err) {
		return err
	}
	return w.writeBlock()
}

func (w *writer) addAllSynced(logs []Log) error {
	defer clear(w.seen)
	for _, log := range logs {
		if w.seen[log] {
			continue
		}
		w.seen[log] = true
		if err := w.addSynced(log); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) addOffers(offers []*offer) error {
	defer clear(w.seen)
	w.share = 0
	for _, o := range offers {
		for i, log := range o.logs {
			if w.seen[log] {
				continue
			}
			if w.mustPostpone(log, o.turn) {
				w.postpone(o, i)
				continue
			}
			w.seen[log] = true
			if err := w.addTail(log); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *writer) postpone(o *offer, i int) {
	if o.postponed == nil {
		o.postponed = make([]bool, len(o.logs))
	}
	o.postponed[i] = true
	w.j.pacing.hasPostponed.Store(true)
}

// switchIfFull makes the other file the active one if the active one is full, and wakes the checkpoints. If the other
// file has not been released yet, the active one goes on filling, up to the limit in makeRoom.
func (w *writer) switchIfFull() {
	isFull := w.active.used >= w.o.Pace.Bytes || w.active.sealed
	isFree := !w.other.isLive() && !w.other.held
	w.j.pressed.Store(isFull && !isFree)
	if isFull && isFree {
		w.active, w.other = w.other, w.active
		wake.Signal(w.j.filled)
	}
}

func (w *writer) addSynced(log Log) error {
	base, end, ok := log.FindSynced()
	if !ok {
		return nil
	}
	if fits, err := w.makeRoom(maxFraming); !fits {
		return err
	}
	w.addEntry(log, base, entry{end: end})
	return nil
}

// addTail adds a log's tail to the current block, as one entry for each segment. It leaves the log out if that
// declines, or if the tail does not fit.
func (w *writer) addTail(log Log) error {
	t := &w.tail
	t.Runs, t.Bytes = t.Runs[:0], t.Bytes[:0]
	if !log.ReadTail(t) {
		return nil
	}
	if fits, err := w.makeRoom(int64(len(t.Bytes) + len(t.Runs)*maxFraming)); !fits {
		return err
	}
	rest := t.Bytes
	for i, run := range t.Runs {
		e := entry{pos: run.Pos, bytes: rest[:run.Len]}
		// Only the last entry has the end offset, since the tail is durable only as a whole.
		if i == len(t.Runs)-1 {
			e.end = t.End
		}
		w.addEntry(log, run.Base, e)
		rest = rest[run.Len:]
	}
	invariant.Check(len(t.Runs) > 0 && len(rest) == 0, "a round has not copied the whole tail that it takes")
	w.taken = append(w.taken, taken{log, t.End})
	topic, _ := log.Classify()
	w.active.topicBytes[topic] += int64(len(t.Bytes))
	return nil
}

// makeRoom prepares the current block for n more bytes, and reports whether they fit. It may write the block, grow the
// file, and begin a new block. A file may exceed Pace.Bytes by half while it waits for the other one to be released.
func (w *writer) makeRoom(n int64) (bool, error) {
	if len(w.block) >= maxBlock {
		if err := w.writeBlock(); err != nil {
			return false, err
		}
	}
	f, limit := w.active, w.o.Pace.Bytes*3/2
	need := f.used + int64(len(w.block)) + n
	if f.sealed || need > limit {
		return false, nil
	}
	for f.size < need {
		if !w.mayGrow() {
			f.sealed = f.isLive() // so that a checkpoint makes room
			return false, nil
		}
		if err := f.grow(limit); err != nil {
			return false, err
		}
	}
	if len(w.block) > 0 {
		return true, nil
	}
	err := w.beginBlock()
	return err == nil, err
}

// mayGrow keeps the journal from taking the last space of a volume, or much of a small one.
func (w *writer) mayGrow() bool {
	free, total, err := w.o.FS.Free(w.o.Dir)
	if err != nil || total == 0 { // the write will tell
		return true
	}
	return free > 2*space.Headroom(total)+maxGrowth && uint64(w.active.size) < total/200
}

// beginBlock starts a block. In a released file it first starts a new generation, whose header is written together with
// that block.
func (w *writer) beginBlock() error {
	f := w.active
	if !f.isLive() {
		if _, err := io.ReadFull(w.o.Rand, f.salt[:]); err != nil {
			return err
		}
		w.generation++
		f.generation, f.before, f.token = w.generation, w.other.used, w.o.ownToken()
		f.topicBytes = map[string]int64{}
		w.block = f.header.appendTo(w.block)
	}
	if f.since.IsZero() {
		f.since = w.o.Clock.Now()
	}
	w.block = append(w.block, make([]byte, blockHeaderLen)...)
	return nil
}

// addEntry adds an entry to the current block, after a declaration of its segment if the file has none that is valid.
func (w *writer) addEntry(log Log, base int64, e entry) {
	f := w.active
	invariant.Check(!f.sealed && f.generation == w.generation, "an entry goes to a sealed or older file of the journal")
	m := f.findMember(log)
	m.end = max(m.end, e.end)
	i := slices.IndexFunc(m.declared, func(d declared) bool { return d.base == base })
	if i < 0 {
		i = len(m.declared)
		f.declarations++
		m.declared = append(m.declared, declared{id: f.declarations, base: base, kindAt: f.used + int64(len(w.block))})
		d := declaration{base: base}
		d.folder, d.topicID, d.isNew = log.Describe()
		w.block = d.appendTo(w.block, f.declarations)
	}
	w.block = e.appendTo(w.block, m.declared[i].id)
}

func (w *writer) writeBlock() error {
	f, block := w.active, w.block
	if len(block) == 0 {
		return nil
	}
	w.block = block[:0]
	if f.used == 0 {
		sealBlock(block[headerLen:], f.salt, w.start)
	} else {
		sealBlock(block, f.salt, w.start)
	}
	if err := f.write(block, f.used); err != nil {
		// Its members now list declarations that the file lacks, so later entries could refer to nothing.
		f.sealed = true
		return err
	}
	f.used += int64(len(block))
	w.copied = len(w.taken)
	return nil
}
