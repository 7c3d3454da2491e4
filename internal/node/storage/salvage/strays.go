package salvage

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
)

// Stray is a -stray folder without a note: records that recovery set aside, a second copy of a log, or a log that the metadata
// does not place on this broker. It never expires.
type Stray struct {
	Path  string `json:"path"`
	Bytes int64  `json:"bytes"`
}

// StrayReport is what a broker says about its stray folders.
type StrayReport struct {
	Total   int     `json:"total"`
	Bytes   int64   `json:"bytes"`
	Folders []Stray `json:"folders"` // the largest first; may be fewer than Total
}

// FindStrays reports the stray folders in the given log directories that no Store lists. It reads the directories each time, so it
// also finds the folders that an older build or Apache Kafka left.
func FindStrays(fsys vfs.FS, dirs []string) (StrayReport, error) {
	var r StrayReport
	for _, dir := range dirs {
		entries, err := fsys.ReadDir(dir)
		if err != nil {
			return StrayReport{}, err
		}
		for _, e := range entries {
			if _, _, kind, err := storage.ParseDirName(e.Name()); err != nil || kind != storage.Stray || e.Type().IsRegular() {
				continue
			}
			path := filepath.Join(dir, e.Name())
			size, noted, err := measureFolder(fsys, path)
			switch {
			case noted || errors.Is(err, fs.ErrNotExist): // an operator may be removing it
			case err != nil:
				return StrayReport{}, err
			default:
				r.Folders = append(r.Folders, Stray{Path: path, Bytes: size})
				r.Total, r.Bytes = r.Total+1, r.Bytes+size
			}
		}
	}
	slices.SortStableFunc(r.Folders, func(a, b Stray) int { return cmp.Compare(b.Bytes, a.Bytes) })
	r.Folders = r.Folders[:min(r.Total, maxReported/4)]
	return r, nil
}

// measureFolder returns the size of a folder's files, unless it has a note.
func measureFolder(fsys vfs.FS, path string) (size int64, noted bool, err error) {
	files, err := fsys.ReadDir(path)
	if err != nil {
		return 0, false, err
	}
	for _, f := range files {
		if f.Name() == noteFile || f.Name() == evidenceNoteFile {
			return 0, true, nil
		}
		info, err := fsys.Stat(filepath.Join(path, f.Name()))
		if err != nil {
			return 0, false, err
		}
		size += info.Size()
	}
	return size, false, nil
}
