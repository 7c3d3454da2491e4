package storage

import (
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
)

// extentWatch is a file system that notes the stored extent whenever a file is renamed.
type extentWatch struct {
	vfs.FS
	recorded, stored, atRename Extent
}

func (w *extentWatch) Record(_ uuid.UUID, e Extent) { w.recorded = e }
func (w *extentWatch) Write()                       { w.stored = w.recorded }
func (w *extentWatch) Forget()                      {}

func (w *extentWatch) Rename(from, to string) error {
	w.atRename = w.stored
	return w.FS.Rename(from, to)
}

// Otherwise the audit would take a drop that a kill has interrupted for a loss.
func TestADropWithdrawsTheExtentBeforeItRemovesSegments(t *testing.T) {
	for name, drop := range map[string]func(*Log) error{"DropFrom": func(l *Log) error { return l.DropFrom(1) }, "Clear": (*Log).Clear} {
		e := newEnv(t, nil)
		for range 3 {
			e.append(spec{})
			check(t, e.log.Roll())
		}
		check(t, e.log.Close())
		o, w := e.options(), &extentWatch{FS: e.fs}
		o.FS, o.Extents = w, w
		l, err := openLocal(o)
		check(t, err)
		w.atRename = w.stored
		if check(t, drop(l)); w.atRename != (Extent{}) || w.stored.End != l.LogEnd() {
			t.Errorf("%s: the stored extent was %+v during the removal, and is %+v now", name, w.atRename, w.stored)
		}
	}
}
