//go:build !portable

package damage

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/test/harness/testnode"
)

// evict drops a file from the page cache, or skips the test where that cannot be done or seen.
func evict(t *testing.T, path string) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	var volume unix.Statfs_t
	must(t, unix.Statfs(path, &volume))
	if !hasFirstPage(f) || volume.Type == unix.TMPFS_MAGIC {
		t.Skip("this needs cachestat, and a temporary directory on a disk")
	}
	testnode.Until(t, patience, "the file has left the page cache", func() error {
		must(t, errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)))
		if hasFirstPage(f) {
			return errors.New("it is still there")
		}
		return nil
	})
}

// hasFirstPage asks the kernel directly, so that a broken File.Cached cannot skip the test.
func hasFirstPage(f *os.File) bool {
	var pages unix.Cachestat_t
	err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{Len: 1}, &pages, 0)
	return err == nil && pages.Cache > 0
}

// Appends before and after the flip hide it from the file's times, so only the eviction shows it.
func TestBitRotUnderYoungRecords(t *testing.T) {
	r := startRunning(t, 3)
	leader, followers := r.roles(t)
	segments, err := filepath.Glob(partitionPath(leader, "*.log"))
	must(t, err)
	active := segments[len(segments)-1]
	base, err := strconv.ParseInt(strings.TrimSuffix(filepath.Base(active), ".log"), 10, 64)
	must(t, err)
	const end = rotRecords + 2*rotBatch
	r.produce(t, rotRecords, rotRecords+rotBatch)
	flip(t, active, 0, fields["value"])
	r.produce(t, rotRecords+rotBatch, end)
	evict(t, active)

	began := time.Now()
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() { t.Run("reader", func(t *testing.T) { r.consume(t, base, end) }) })
	}
	readers.Wait()
	want := r.files(t, followers[0], "*.log")
	testnode.Until(t, patience, "the replicas are equal", func() error { return r.healed(t, want) })
	testnode.CheckDuration(t, "until the replicas are equal", time.Since(began), healLimit)
}
