//go:build !portable

package storage

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/segment"
)

// evict drops a file from the page cache, or skips the test where that cannot be done or seen.
func evict(t *testing.T, path string) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	check(t, err)
	defer f.Close()
	before := hasFirstPage(f)
	check(t, errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)))
	if !before || hasFirstPage(f) {
		t.Skip("this needs cachestat, and a temporary directory on a disk")
	}
}

// hasFirstPage asks the kernel directly, so that a broken File.Cached cannot skip the test.
func hasFirstPage(f *os.File) bool {
	var pages unix.Cachestat_t
	err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{Len: 1}, &pages, 0)
	return err == nil && pages.Cache > 0
}

// The clock stands still, so the log does not read the stamp, and only the eviction shows the damage.
func TestEvictedYoungRecordIsRefusedAndRepairedOnARealFile(t *testing.T) {
	const batches, damaged = 8, 5
	for name, firstReader := range map[string]func(e *env){
		"readers at once":       func(*env) {},
		"after a failed read":   func(e *env) { e.fetch(damaged) },
		"after an earlier read": func(e *env) { e.readBatch(damaged - 1) },
		"after a later read":    func(e *env) { e.readBatch(damaged + 1) },
	} {
		t.Run(name, func(t *testing.T) {
			healthy, e := newEnv(t, nil), newEnv(t, nil)
			e.fs = vfs.OS()
			o := e.options()
			o.Dir = filepath.Join(t.TempDir(), "t-0")
			var err error
			e.log, err = openLocal(o)
			check(t, err)
			defer e.log.Abandon()
			for range batches {
				healthy.append(spec{size: 1000})
				e.append(spec{size: 1000})
			}
			path := segment.Path(o.Dir, 0, segment.ExtLog, "")
			want := e.content(path)
			e.flipBit(path, 8*(damaged*len(want)/batches+500))
			evict(t, path)
			firstReader(e)
			var readers sync.WaitGroup
			for range 2 {
				readers.Go(func() {
					if _, err := e.fetch(damaged); !errors.As(err, new(*CorruptError)) {
						t.Errorf("the damaged batch: %v", err)
					}
				})
			}
			readers.Wait()
			d, _ := e.examine(0)
			patch, err := d.Plan(healthy.fetch)
			check(t, err)
			check(t, patch.Apply())
			if got, err := e.fetch(0); err != nil || !bytes.Equal(got, want) {
				t.Errorf("the repaired log differs; error %v", err)
			}
		})
	}
}

func (e *env) readBatch(offset int64) {
	r, err := e.log.Read(offset, 1, e.log.LogEnd(), true)
	check(e.t, err)
	defer r.Release()
	_, err = r.Regions[0].AppendTo(nil)
	check(e.t, err)
}
