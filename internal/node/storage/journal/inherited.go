package journal

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
)

// After an unclean stop, the journal inherits its two files. They stay as they are and take no more entries, so that
// another crash can replay them again. Syncing all their logs at the start instead would delay it by a sync for each
// log. In these files a replay is the member in each log's place, so they are released like any others:
//
//   - A checkpoint flushes the log. If the log could not be opened, the replay syncs its files itself.
//   - A void for the log also voids the copies of its replay.
//   - A file is released when all of its members are flushed. A log that lacks the space for its records keeps it.
//
// What the start reads of these files may be only in the page cache, because the process may have died before its sync,
// or that sync may have failed. No round follows a failed one, so this can affect only a header, a void or the last
// round. Those parts, the patches, are written again and synced before anything else. While a full disk prevents that,
// the last round does not count as durable, and every void waits.

// patch is a part of a file that is to be written over itself.
type patch struct {
	at    int64
	bytes []byte
}

// inherited has what is left of the last run. Its lock is never held during a file operation.
type inherited struct {
	mu       sync.Mutex
	byFolder replays
	byLog    map[Log]*replay
	patches  map[*file][]patch // nil once they are durable
}

// copyLastRound returns the bytes of the last round as they are in the file. Decoding has changed its void kinds, so
// those are restored first.
func (f *foundFile) copyLastRound() []byte {
	for _, at := range f.voidsAt {
		f.raw[at] = kindVoid
	}
	return slices.Clone(f.raw[f.lastRound:f.length])
}

// inherit makes the journal continue with two undamaged files.
func (j *Journal) inherit(found []*foundFile, logs replays) (Synced, error) {
	j.old.byFolder, j.old.byLog, j.old.patches = logs, map[Log]*replay{}, map[*file][]patch{}
	for i, place := range []**file{&j.w.other, &j.w.active} {
		f, err := found[i].reopen(&j.o, logs)
		if err != nil {
			return nil, err
		}
		*place, j.old.patches[f] = f, found[i].listPatches()
		found[i].copies, found[i].patches = nil, nil // the replays refer to the file for long
	}
	j.w.generation = j.w.active.generation
	for _, r := range logs.list() {
		if !r.found && r.shortage == nil {
			j.Retire(r)
		}
	}
	// This voids nothing, but it makes AwaitVoids run a round, which writes the patches.
	j.addVoid(void{})
	err := j.AwaitVoids()
	if err != nil && (!isShortage(err) || j.Err() != nil) {
		return nil, err
	}
	synced := Synced{}
	for folder, r := range logs {
		switch {
		case r.mismatch || !r.found && r.shortage == nil:
		case err == nil:
			synced[folder] = r.end
		default:
			synced[folder] = r.findEndBeforeLastRound(found[1])
		}
	}
	return synced, nil
}

// reopen returns the file as the last run has left it.
func (found *foundFile) reopen(o *Options, logs replays) (*file, error) {
	f, err := openFile(o.FS, found.path)
	if err != nil {
		return nil, err
	}
	f.header, f.size, f.used, f.sealed = found.header, found.size, found.length, found.isLive()
	if found.isLive() || f.size > int64(headerLen) {
		f.since = o.Clock.Now()
	}
	for _, c := range found.copies {
		m := f.findMember(logs[c.folder])
		m.declared = append(m.declared, declared{id: c.id, base: c.base, kindAt: c.kindAt})
		for _, e := range c.entries {
			m.end = max(m.end, e.end)
		}
	}
	return f, nil
}

func (f *foundFile) listPatches() []patch {
	patches := append(f.patches, patch{0, f.header.appendTo(nil)})
	for _, at := range f.voidsAt {
		patches = append(patches, patch{at, []byte{kindVoid}})
	}
	return patches
}

// findEndBeforeLastRound returns how far the log is durable if the last round of the journal is not.
func (r *replay) findEndBeforeLastRound(last *foundFile) int64 {
	end := r.flushed
	for _, c := range r.copies {
		for _, e := range c.entries {
			if c.source != last || e.at < last.lastRound {
				end = max(end, e.end)
			}
		}
	}
	return end
}

// writePatches begins each round, and does nothing once the patches are durable. It also stores the token and the
// guard, because one of them may be missing.
func (w *writer) writePatches() error {
	old := &w.j.old
	if old.patches == nil { // only rounds change it
		return nil
	}
	if err := w.o.storeGuards(); err != nil {
		return err
	}
	if err := judgeSync(w.o.FS.SyncDir(w.o.Dir)); err != nil {
		return err
	}
	for _, f := range []*file{w.other, w.active} {
		for _, p := range old.patches[f] {
			if err := f.write(p.bytes, p.at); err != nil {
				return err
			}
		}
		if err := f.sync(); err != nil {
			return err
		}
	}
	old.mu.Lock()
	defer old.mu.Unlock()
	old.patches = nil
	return nil
}

// extend returns the voids, and adds one for the replay of each log that has copies from the last run.
func (old *inherited) extend(voids []void) []void {
	old.mu.Lock()
	defer old.mu.Unlock()
	all := slices.Clip(voids)
	for _, v := range voids {
		if r := old.byLog[v.log]; r != nil {
			all = append(all, void{log: r, below: v.below})
		}
	}
	return all
}

// forget drops the replay of a log that is retired, so that a new log of the same name does not find it.
func (old *inherited) forget(log Log) {
	old.mu.Lock()
	defer old.mu.Unlock()
	r, isReplay := log.(*replay)
	if !isReplay {
		r = old.byLog[log]
	}
	if r != nil {
		delete(old.byFolder, r.folder)
	}
}

// find returns the replay of a folder, or nil. It also reports whether the files have yet to be patched.
func (old *inherited) find(folder string) (r *replay, isDoubtful bool) {
	old.mu.Lock()
	defer old.mu.Unlock()
	return old.byFolder[folder], old.patches != nil
}

// Replayed is what the files of the last run mean for a log.
type Replayed struct {
	// HasCopies means that the log must void its copies before it changes a segment, as if it had written them.
	HasCopies bool
	// Flushed is the offset up to which its own files are known to be synced. It has to write later records again.
	Flushed int64
	// End is the offset after the last copy. A log that ends earlier must void the copies, before other records take
	// their place.
	End int64
}

// Recover opens the log of a folder by calling open, once the log has got its copies. An error of the journal's own
// means that it still lacks some. If open succeeds, checkpoints flush the log from then on.
func (j *Journal) Recover(folder string, log Log, open func(Replayed) error) error {
	r, isDoubtful := j.old.find(folder)
	if r == nil {
		// Until the patches are durable, a void that the start has read may not be on disk, and its copies could come
		// back.
		return open(Replayed{HasCopies: isDoubtful})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.reportMismatch(r.finish); err != nil {
		return err
	}
	replayed := Replayed{HasCopies: true, Flushed: r.flushed, End: r.end}
	if r.mismatch { // no copy can be trusted, so the log voids them all
		replayed.Flushed, replayed.End = 0, math.MaxInt64
	}
	j.old.mu.Lock()
	j.old.byLog[log] = r
	j.old.mu.Unlock()
	if err := open(replayed); err != nil {
		j.old.mu.Lock()
		defer j.old.mu.Unlock()
		delete(j.old.byLog, log)
		return err
	}
	r.log, r.copies = log, nil
	return nil
}

// reportMismatch runs a step of the replay after Open has returned, and calls Options.Incomplete if that step finds
// that the log does not fit its copies.
func (r *replay) reportMismatch(step func() error) error {
	if err := step(); err != nil || !r.mismatch || r.reported {
		return err
	}
	err := r.o.Incomplete()
	r.reported = err == nil
	return err
}

// RetireFolder is Retire for a log that is not open. It calls remove, which renames or removes the folder. With
// keepsRecords, it first makes them durable in the log's own files.
func (j *Journal) RetireFolder(folder string, keepsRecords bool, remove func() error) error {
	r, _ := j.old.find(folder)
	if r == nil {
		return remove()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if keepsRecords {
		if err := r.reportMismatch(r.store); err != nil {
			return err
		}
	}
	if err := remove(); err != nil {
		return err
	}
	r.copies, r.shortage = nil, nil
	j.Retire(r)
	return nil
}

// ListUnfinished returns the folders of the logs that lack the space for their copies. Some may not exist yet. Call it
// before any log is opened.
func (j *Journal) ListUnfinished() (folders []string) {
	for _, r := range j.old.byFolder.list() {
		if r.shortage != nil {
			folders = append(folders, r.folder)
		}
	}
	return folders
}

// FlushInherited syncs the logs that have copies from the last run. It precedes the removal of the files, because a
// clean stop syncs only the logs that are open. It also waits for a round that is creating the files.
func (j *Journal) FlushInherited() error {
	var members []member
	err := j.runChore(func() error {
		if j.w.active != nil {
			members = slices.Concat(j.w.other.listMembers(), j.w.active.listMembers())
		}
		return nil
	})
	if err != nil {
		return err
	}
	errs := make([]error, len(members))
	clock.All(j.o.Clock, len(members), parallelSyncs, func(i int) {
		if _, isReplay := members[i].log.(*replay); isReplay {
			errs[i] = j.flushMember(members[i], false)
		}
	})
	return cmp.Or(errs...)
}

// Flush implements Log.
func (r *replay) Flush(end int64, all bool) error {
	r.mu.Lock()
	log := r.log
	if log != nil {
		r.mu.Unlock()
		return log.Flush(end, all)
	}
	defer r.mu.Unlock()
	return r.reportMismatch(r.store)
}

// Describe implements Log.
func (r *replay) Describe() (folder string, topicID uuid.UUID, isNew bool) {
	return r.folder, r.topicID, false
}

// Classify implements Log.
func (*replay) Classify() (topic string, hasMarker bool) { return "", false }

// ReadTail implements Log. No round copies from a replay.
func (*replay) ReadTail(*Tail) bool { return false }

// FindSynced implements Log.
func (*replay) FindSynced() (base, end int64, ok bool) { return 0, 0, false }

// MarkDurable implements Log.
func (*replay) MarkDurable(int64) {}
