package replication

import (
	"io/fs"
	"strings"
	"sync"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
)

// onFirstLog calls a function while the log of a-0 is created in /a.
type onFirstLog struct {
	vfs.FS
	call func()
}

func (f onFirstLog) Open(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	if strings.HasPrefix(name, "/a/a-0/") {
		f.call()
	}
	return f.FS.Open(name, flag, perm)
}

func TestDirectoryThatIsRequestedDuringTheCreationIsUsed(t *testing.T) {
	e, name := newEnv(t), checkpoint.TopicPartition{Topic: "a"}
	e.noError(e.dirs.Crash())
	e.disk = onFirstLog{e.fs, sync.OnceFunc(func() {
		if err := e.Move("a", 0, "/b"); err != nil || e.Moving(name) {
			t.Errorf("the request did not precede the log: %v", err)
		}
	})}
	e.open()
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	if !e.Moving(name) {
		t.Error("the replica stays in /a")
	}
}
