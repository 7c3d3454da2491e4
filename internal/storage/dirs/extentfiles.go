package dirs

import (
	"errors"
	"fmt"
	"sync/atomic"

	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

const (
	coresPerExtentFile = 4
	maxExtentFiles     = 16 // of all directories together, unless there are more directories
)

// extentFiles spreads the logs of a directory over its files of extents. Each append writes a row, and the kernel lets one
// writer into a file at a time, which holds a directory with one file near a million appends a second.
type extentFiles struct {
	files []*extents
	next  atomic.Uint32
}

// extentPart is the place of a file among those of its directory. The zero value is the only one.
type extentPart struct{ index, last int }

func (p extentPart) name() string {
	if p.index == 0 {
		return extentsFile
	}
	return fmt.Sprintf("%s.%d", extentsFile, p.index)
}

// label goes into the file's identity, so that nobody takes some of the files for all, not even a build that knows only one.
func (p extentPart) label() string {
	if p.last == 0 {
		return ""
	}
	return fmt.Sprintf(" part %d of %d", p.index+1, p.last+1)
}

func newExtents(cores, dirs int) []*extents {
	files := make([]*extents, max(min(cores/coresPerExtentFile, maxExtentFiles)/dirs, 1))
	for i := range files {
		files[i] = &extents{part: extentPart{i, len(files) - 1}}
	}
	return files
}

func (f *extentFiles) recorder(p checkpoint.TopicPartition) storage.ExtentRecorder {
	return f.files[f.next.Add(1)%uint32(len(f.files))].recorder(p)
}

func (f *extentFiles) close() (err error) {
	for _, x := range f.files {
		err = errors.Join(err, x.close())
	}
	return err
}
