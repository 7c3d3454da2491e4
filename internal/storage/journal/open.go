package journal

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"weir/internal/base/vfs"
)

// Synced has the offsets below which logs are known to be on disk, by the names of their folders.
type Synced map[string]int64

// Open replays what an unclean stop has left, syncs that, and returns an empty journal. Call it before the node opens
// any log. After an error the files are kept, and no log of the directory may be opened.
func Open(o Options) (*Journal, Synced, error) {
	o.Pace.Bytes = cmp.Or(o.Pace.Bytes, defaultCheckpointBytes)
	o.Pace.Age = cmp.Or(o.Pace.Age, defaultCheckpointAge)
	j := &Journal{o: o, ownSyncs: make(chan struct{}, MaxOwnSyncs), filled: make(chan struct{}, 1)}
	j.ended.L = &j.mu
	j.w = writer{j: j, o: &j.o, seen: map[Log]bool{}}
	found, err := findFiles(&j.o)
	if err != nil {
		return nil, nil, err
	}
	if err := o.checkCurrent(found); err != nil {
		return nil, nil, err
	}
	synced, isWhole, err := replayFiles(&j.o, found)
	if err == nil && !isWhole {
		err = o.Incomplete() // first, because the next start will find an empty journal in good order
		// If this start ends between the two files, the later one alone would look whole, and leave gaps in the logs.
		slices.Reverse(found)
	}
	if err == nil {
		err = eraseFiles(&j.o, found)
	}
	if err != nil {
		return nil, nil, err
	}
	return j, synced, nil
}

type foundFile struct {
	path string
	header
	valid bool
}

func (f foundFile) isLive() bool { return f.valid && f.generation != 0 }

// findFiles returns the files that exist, the oldest first.
func findFiles(o *Options) ([]foundFile, error) {
	var found []foundFile
	for i := range 2 {
		f, err := o.FS.Open(o.filePath(i), os.O_RDONLY, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		raw := make([]byte, headerLen)
		n, err := f.ReadAt(raw, 0)
		f.Close()
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		h, valid := decodeHeader(raw[:n])
		found = append(found, foundFile{o.filePath(i), h, valid})
	}
	slices.SortStableFunc(found, func(a, b foundFile) int { return cmp.Compare(a.generation, b.generation) })
	return found, nil
}

// replayFiles reports whether there was a journal, and the logs now have all that it held.
func replayFiles(o *Options, found []foundFile) (synced Synced, isWhole bool, err error) {
	// One released file is left by a stop between the creation or the removal of the two.
	if len(found) == 0 || len(found) == 1 && found[0].valid && found[0].generation == 0 {
		return nil, false, nil
	}
	began := o.Clock.Now()
	logs := replays{}
	damaged := len(found) < 2 || slices.ContainsFunc(found, func(f foundFile) bool { return !f.valid })
	for i, f := range found {
		if !f.isLive() {
			continue
		}
		raw, err := vfs.ReadFile(o.FS, f.path)
		if err != nil {
			return nil, false, err
		}
		c := decodeFile(raw, f.header)
		// Only the last round of the later file can be torn.
		damaged = damaged || c.damaged || i+1 < len(found) && c.length < found[i+1].before
		if err := logs.apply(o, c.copies, damaged); err != nil {
			return nil, false, err
		}
	}
	bytes, err := logs.sync(o)
	if err != nil {
		return nil, false, err
	}
	if bytes > 0 {
		o.Logger.Info("replayed the journal", "dir", o.Dir, "logs", len(logs), "bytes", bytes,
			"took", o.Clock.Now().Sub(began))
	}
	if damaged {
		o.Logger.Error("the journal is damaged, so logs may lack their last records", "dir", o.Dir)
		return nil, false, nil
	}
	synced, isWhole = logs.report()
	return synced, isWhole, nil
}

// eraseFiles releases the files in the given order, and leaves them as create would.
func eraseFiles(o *Options, found []foundFile) error {
	for _, each := range found {
		f, err := openFile(o.FS, each.path)
		if err != nil {
			return err
		}
		err = f.release(true)
		if err == nil {
			err = f.sync()
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}
