package journal

import (
	"os"
	"slices"
	"time"

	"weir/internal/common/base/vfs"
)

// The file grows by a quarter, within these limits. It grows by zeros, because a sync of blocks that were written
// before changes no metadata of the file system, and so costs about half as much.
const (
	minGrowth = 64 << 10
	maxGrowth = 1 << 20
)

// growthPiece is the size of each write of zeros. Linux caches a file in pieces as large as the writes that have made
// it, and each later write and sync walks through all blocks of its piece.
const growthPiece = 16 << 10

// file is one of the journal's two files. It is live from its first block until a checkpoint releases it, and each such
// life is a generation. Only the goroutine that runs a round uses it.
type file struct {
	vfs.File
	header
	path     string
	size     int64
	used     int64     // 0 while the file is released
	since    time.Time // when the oldest bytes in the file were written, also released ones; zero if there are none
	unsynced bool
	sealed   bool // it cannot grow, or a write has failed, so this generation takes no more
	held     bool // a checkpoint is about to release it

	members      map[Log]*member
	order        []*member // the same members in a fixed order, so that a simulation repeats
	declarations int32
	topicBytes   map[string]int64 // of the copies; nil while the file is released
}

// member is a log with entries in a file. A checkpoint must sync it up to end before it releases that file.
type member struct {
	log      Log
	end      int64
	declared []declared
}

// declared is a declaration that is not void. kindAt is the position of the byte that a void overwrites.
type declared struct {
	id     int32
	base   int64
	kindAt int64
}

// openFile opens a file whose content is no longer needed.
func openFile(fsys vfs.FS, path string) (*file, error) {
	opened, err := fsys.Open(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	return &file{File: opened, path: path, size: int64(headerLen), members: map[Log]*member{}}, nil
}

func (f *file) isLive() bool { return f.generation != 0 }

func (f *file) write(b []byte, pos int64) error {
	f.unsynced = true
	_, err := f.WriteAt(b, pos)
	return err
}

// grow makes the file longer by one step, up to a limit.
func (f *file) grow(limit int64) error {
	step := min(max(f.size/4, minGrowth), maxGrowth, limit-f.size)
	pos := f.size
	for zeros := range slices.Chunk(make([]byte, step), growthPiece) {
		if err := f.write(zeros, pos); err != nil {
			return err
		}
		pos += int64(len(zeros))
	}
	f.size += step
	return nil
}

func (f *file) findMember(log Log) *member {
	m := f.members[log]
	if m == nil {
		m = &member{log: log}
		f.members[log] = m
		f.order = append(f.order, m)
	}
	return m
}

// void voids a log's declarations of the segments that begin below an offset.
func (f *file) void(log Log, below int64) error {
	m := f.members[log]
	if m == nil {
		return nil
	}
	isVoid := func(d declared) bool { return d.base < below }
	for _, d := range m.declared {
		if !isVoid(d) {
			continue
		}
		if err := f.write([]byte{kindVoid}, d.kindAt); err != nil {
			return err
		}
	}
	m.declared = slices.DeleteFunc(m.declared, isVoid)
	// A truncation may follow, after which the old end would lie beyond the log.
	if len(m.declared) == 0 {
		m.end = 0
	}
	return nil
}

// release overwrites the header, so that a replay ignores the file. With erase it also truncates the file, which the
// round then syncs, so that no copy of a record remains.
func (f *file) release(erase bool) error {
	if err := f.write(header{}.appendTo(nil), 0); err != nil {
		return err
	}
	// The new header must be durable before the blocks are erased or overwritten. Otherwise a power cut could leave the
	// old header without its blocks, which looks like damage.
	if err := f.sync(); err != nil {
		return err
	}
	*f = file{File: f.File, path: f.path, size: f.size, since: f.since, members: map[Log]*member{}}
	if !erase {
		return nil
	}
	f.size, f.since, f.unsynced = int64(headerLen), time.Time{}, true
	return f.Truncate(f.size)
}

func (f *file) sync() error {
	if !f.unsynced {
		return nil
	}
	f.unsynced = false
	return judgeSync(f.Sync())
}
