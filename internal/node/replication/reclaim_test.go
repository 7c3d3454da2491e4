package replication

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/journal"
)

// count returns how many names in a directory end with suffix.
func (e *env) count(dir, suffix string) int {
	e.t.Helper()
	list, err := e.fs.ReadDir(dir)
	e.noError(err)
	return len(slices.DeleteFunc(list, func(d fs.DirEntry) bool { return !strings.HasSuffix(d.Name(), suffix) }))
}

func TestDeletionReadWhileCatchingUpDeletesTheLog(t *testing.T) {
	old := []records.Metadata{topic("a", t1), part(t1, 0, 1, 0, dirA, 1)}
	other := []records.Metadata{topic("a", t2), part(t2, 0, 1, 0, dirA, 1), remove(t2)}
	for name, c := range map[string]struct {
		deltas  [][]records.Metadata
		late    bool
		deleted int
	}{
		"in a later delta":             {[][]records.Metadata{old, {remove(t1)}}, false, 1},
		"in the delta that created it": {[][]records.Metadata{append(old, remove(t1))}, false, 1},
		"before the log is loaded":     {[][]records.Metadata{old, {remove(t1)}}, true, 1},
		"of another topic of its name": {[][]records.Metadata{other, old}, false, 0},
	} {
		e, _ := halfMoved(t)
		e.noError(e.dirs.Crash())
		e.img, e.epoch, e.late = image.New(), -1, c.late
		e.open()
		for _, recs := range c.deltas {
			e.replay(recs...)
		}
		if c.late {
			e.noError(e.dirs.Load(t.Context()))
		}
		if log, future := e.count("/a", "-delete"), e.count("/b", "-delete"); log != c.deleted || future != c.deleted {
			t.Errorf("%s: %d logs and %d copies are deleted before the registration", name, log, future)
		}
	}
}

func TestFullDiskDoesNotWaitForTheDeleteDelay(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1), topic("b", t2), part(t2, 0, 1, 0, dirA, 1))
	e.produce(e.get(t1, 0), "x")
	e.Retain(start.Add(aYear))
	e.replay(remove(t2))
	for _, want := range []int{1, 0} {
		e.Tick(start)
		if logs, segments := e.count("/a", "-delete"), e.count("/a/a-0", ".log.deleted"); logs != want || segments != want {
			t.Errorf("%d deleted logs and %d deleted segments are left, want %d", logs, segments, want)
		}
		e.o.FS = noRoom{e.fs}
	}
}

func TestDamagedLogGoesWithItsTopic(t *testing.T) {
	created := []records.Metadata{topic("a", t1), part(t1, 0, 1, 0, dirA, 1)}
	for suffix, history := range map[string][]records.Metadata{"-delete": append(created, remove(t1)), "-stray": {topic("b", t2)}} {
		e := newEnv(t)
		e.replay(created...)
		e.produce(e.get(t1, 0), "x")
		e.noError(errors.Join(e.get(t1, 0).Log().Flush(-1), e.diskA().dir.WriteRecoveryPoints(), e.dirs.Crash()))
		e.noError(vfs.WriteFileAtomic(e.fs, "/a/a-0/00000000000000000000.log", []byte(strings.Repeat("damage", 20))))
		e.noError(e.fs.Remove("/a/" + journal.FilePrefix + "0")) // its copy would mend the log
		e.img = registered(e.epoch)
		if e.open(); len(e.dirs.Failures()) != 1 {
			t.Fatalf("failures: %v", e.dirs.Failures())
		}
		if e.replay(history...); e.count("/a", suffix) != 1 {
			t.Errorf("no folder ends in %s", suffix)
		}
	}
}
