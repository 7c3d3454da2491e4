package storage

import (
	"io/fs"
	"math"
	"slices"

	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
)

// logFile is a file of a log's directory, by the parts of its name.
type logFile struct {
	base        int64
	ext, suffix string
}

// fate is what opening a log does with a file. Fates are carried out in this order, so that the next open can finish after a crash.
type fate uint8

const (
	abandoned fate = iota // an unfinished swap; it would look finished once the .cleaned files are gone
	obsolete
	promoted // loses its suffix
	untouched
)

// leftovers holds what decides the fate of each file. README.md has the rules.
type leftovers struct {
	firstCleaned int64
	replacedTo   int64 // the highest end of the finished swaps seen so far
}

func (s leftovers) fate(f logFile) fate {
	switch {
	case f.suffix == segment.SuffixSwap && f.base < s.firstCleaned:
		return promoted
	case f.suffix == segment.SuffixSwap:
		return abandoned
	case f.suffix != "", f.ext != segment.ExtSnapshot && f.base < s.replacedTo:
		return obsolete
	}
	return untouched
}

// sortByFate groups files, which are in name order. end returns the end offset of a finished swap.
func sortByFate(files []logFile, end func(base int64) (int64, error)) (byFate [untouched + 1][]logFile, err error) {
	s := leftovers{firstCleaned: math.MaxInt64}
	if i := slices.IndexFunc(files, func(f logFile) bool { return f.suffix == segment.SuffixCleaned }); i >= 0 {
		s.firstCleaned = files[i].base
	}
	for len(files) > 0 {
		n := 1
		for n < len(files) && files[n].base == files[0].base {
			n++
		}
		swap := logFile{files[0].base, segment.ExtLog, segment.SuffixSwap}
		if slices.Contains(files[:n], swap) && s.fate(swap) == promoted {
			to, err := end(swap.base)
			if err != nil {
				return byFate, err
			}
			s.replacedTo = max(s.replacedTo, to, swap.base+1)
		}
		for _, f := range files[:n] {
			byFate[s.fate(f)] = append(byFate[s.fate(f)], f)
		}
		files = files[n:]
	}
	return byFate, nil
}

// settleLeftovers finishes or undoes the deletions and compactions that a crash interrupted.
func (ld *loader) settleLeftovers(entries []fs.DirEntry) error {
	fsys, dir := ld.l.fs, ld.o.Dir
	var files []logFile
	for _, e := range entries {
		if base, ext, suffix, ok := segment.ParseName(e.Name()); ok && !isResumePoint(e) && !journal.IsToken(e.Name()) {
			files = append(files, logFile{base, ext, suffix})
			if suffix != "" {
				ld.retiring[base] = true
			}
		}
	}
	if len(ld.retiring) == 0 {
		return nil
	}
	byFate, err := sortByFate(files, func(base int64) (int64, error) { return ld.readSwapEnd(files, base) })
	if err != nil {
		return err
	}
	for what, files := range byFate[:untouched] {
		for _, f := range files {
			path := segment.Path(dir, f.base, f.ext, f.suffix)
			if fate(what) == promoted {
				ld.l.logger.Info("installing a compacted file", "partition", ld.l.name, "file", path)
				err = fsys.Rename(path, segment.Path(dir, f.base, f.ext, ""))
			} else {
				err = fsys.Remove(path)
			}
			if err != nil {
				return err
			}
		}
		// Removing .deleted and .cleaned files alone can be repeated after a power cut.
		if len(files) > 0 && (fate(what) != obsolete || len(byFate[promoted]) > 0) {
			if err := fsys.SyncDir(dir); err != nil {
				return err
			}
		}
	}
	return nil
}
