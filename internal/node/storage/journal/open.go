package journal

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"weir/internal/common/base/vfs"
)

// Synced maps the folder of a log to the offset below which its records are known to have been durable, in the journal
// or in its own files.
type Synced map[string]int64

// Open replays the journal that an unclean stop has left, if there is one. The replay only writes to the page cache, so
// the files are kept until checkpoints have synced their logs. Call Open before the node opens any log, and open each
// log through Recover. After an error the files are kept, and no log of the directory may be opened.
func Open(o Options) (*Journal, Synced, error) {
	o.Pace.Bytes = cmp.Or(o.Pace.Bytes, defaultCheckpointBytes)
	o.Pace.Age = cmp.Or(o.Pace.Age, defaultCheckpointAge)
	o.Pace.LargeTail = cmp.Or(o.Pace.LargeTail, defaultLargeTail)
	j := &Journal{o: o, ownSyncs: make(chan struct{}, MaxOwnSyncs), filled: make(chan struct{}, 1)}
	j.ended.L = &j.mu
	j.w = writer{j: j, o: &j.o, seen: map[Log]bool{}}
	synced, err := j.start()
	if err != nil {
		j.Stop()
		return nil, nil, err
	}
	return j, synced, nil
}

func (j *Journal) start() (Synced, error) {
	o := &j.o
	found, err := findFiles(o)
	if err != nil {
		return nil, err
	}
	if err := o.checkCurrent(found); err != nil {
		return nil, err
	}
	logs, isWhole, err := replayFiles(o, found)
	if err != nil {
		return nil, err
	}
	if !isWhole {
		return nil, retireFiles(o, found, logs)
	}
	if err := logs.reportMismatches(o); err != nil {
		return nil, err
	}
	return j.inherit(found, logs)
}

// foundFile is a file of the journal as the last run has left it.
type foundFile struct {
	path string
	header
	valid bool
	size  int64

	content
	raw     []byte  // nil except during the first replay
	patches []patch // see inherited.go
}

func (f *foundFile) isLive() bool { return f.valid && f.generation != 0 }

// findFiles returns the files that exist, the oldest first.
func findFiles(o *Options) ([]*foundFile, error) {
	var found []*foundFile
	for i := range 2 {
		f, err := o.FS.Open(o.filePath(i), os.O_RDONLY, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		each, err := readHeader(f)
		f.Close()
		if err != nil {
			return nil, err
		}
		found = append(found, each)
	}
	slices.SortStableFunc(found, func(a, b *foundFile) int { return cmp.Compare(a.generation, b.generation) })
	return found, nil
}

func readHeader(f vfs.File) (*foundFile, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	raw := make([]byte, headerLen)
	n, err := f.ReadAt(raw, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	h, valid := decodeHeader(raw[:n])
	return &foundFile{path: f.Name(), header: h, valid: valid, size: info.Size()}, nil
}

// replayFiles writes the copies back, and reports whether both files exist, and are undamaged.
func replayFiles(o *Options, found []*foundFile) (logs replays, isWhole bool, err error) {
	// A single released file is no damage. The two files are created and removed one after the other, and the process
	// may have stopped in between.
	if len(found) == 0 || len(found) == 1 && found[0].valid && found[0].generation == 0 {
		return nil, false, nil
	}
	began := o.Clock.Now()
	logs = replays{}
	damaged := len(found) < 2 || slices.ContainsFunc(found, func(f *foundFile) bool { return !f.valid })
	for i, f := range found {
		if !f.isLive() {
			continue
		}
		f.raw, err = vfs.ReadFile(o.FS, f.path)
		if err != nil {
			return nil, false, err
		}
		f.content = decodeFile(f.raw, f.header)
		// Only the last round of the later file can be torn. The earlier file must be at least as long as the later
		// one's header says.
		isLast := i+1 == len(found)
		damaged = damaged || f.damaged || !isLast && f.length < found[i+1].before
		f.damaged = damaged
		if isLast {
			f.patches = []patch{{f.lastRound, f.copyLastRound()}}
		}
		if err := logs.add(o, f); err != nil {
			return nil, false, err
		}
		f.raw = nil
	}
	if err := logs.finishShort(o); err != nil {
		return nil, false, err
	}
	logs.logResult(o, o.Clock.Now().Sub(began))
	if damaged {
		o.Logger.Error("the journal is damaged, so logs may lack their last records", "dir", o.Dir)
	}
	return logs, !damaged, nil
}

// retireFiles handles a journal that is absent or damaged. It reports that, syncs what could be replayed, and removes
// the files. If they stayed, the next start would report the same damage again.
func retireFiles(o *Options, found []*foundFile, logs replays) error {
	if err := o.Incomplete(); err != nil {
		return err
	}
	if err := logs.visit(o, (*replay).store); err != nil {
		return err
	}
	// The later file goes first. If the removal is interrupted, a replay of the earlier file alone leaves no gap in a
	// log.
	for _, f := range slices.Backward(found) {
		if err := o.FS.Remove(f.path); err != nil {
			return err
		}
		if err := judgeSync(o.FS.SyncDir(o.Dir)); err != nil {
			return err
		}
	}
	return nil
}
