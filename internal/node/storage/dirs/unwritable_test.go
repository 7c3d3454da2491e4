package dirs

import (
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/topicset"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
)

// immutable returns the faults of files that can be read, but neither written, replaced nor removed.
func immutable(pattern string) (rules []errfs.Rule) {
	for _, op := range []errfs.Op{errfs.Create, errfs.Write, errfs.Rename, errfs.Remove} {
		rules = append(rules, errfs.Rule{Op: op, Path: pattern, Err: syscall.EPERM})
	}
	return rules
}

// writeHints does all that writes or withdraws a hint while a node runs.
func (n *node) writeHints(brokerEpoch int64) {
	n.t.Helper()
	n.set.TakeOver(uuid.UUID{15: byte(brokerEpoch)})
	l, d := n.set.Log(tp("t", 0))
	if l == nil {
		n.t.Fatalf("the log is offline:\n%s", n.log.String())
	}
	d.UnmarkFlushed()
	d.MarkFlushed(brokerEpoch, topicset.AllExcept())
	n.append(l, "x")
	for _, step := range []func() error{l.Roll, d.WriteLogStarts, d.WriteHighWatermarks} {
		if err := step(); err != nil {
			n.t.Fatal(err)
		}
	}
}

func TestUnwritableHintTakesNothingOffline(t *testing.T) {
	for _, file := range []string{flushMarkFile, holdersFile, storage.InventoryFile} {
		for fault, rules := range map[string][]errfs.Rule{
			"immutable":           immutable(file),
			"immutable temporary": immutable(vfs.StagedName(file)),
			"bad block":           {{Op: errfs.Write, Path: file + "*", Err: syscall.EIO}},
		} {
			t.Run(file+"/"+fault, func(t *testing.T) {
				n := filled(t)
				n.writeHints(1)
				n.fs.Set(rules...)
				n.writeHints(1)
				n.die()
				n.start()
				n.writeHints(2)
				if err := n.set.Close(2); err != nil {
					t.Fatal(err)
				}
				if v := n.start().Verdict(); !v.Clean || v.PreviousEpoch != 2 || len(n.told) > 0 {
					t.Errorf("verdict %+v, offline %v\n%s", v, n.told, n.log.String())
				}
				n.wantEnd(7)
			})
		}
	}
}

func TestHintOfAnotherUserIsReplaced(t *testing.T) {
	for _, file := range []string{vfs.StagedName(storage.InventoryFile)} {
		n := filled(t)
		n.die()
		n.fs.Set(errfs.Rule{Op: errfs.Create, Path: "/a/" + file, Count: 1, Err: syscall.EACCES})
		n.start()
		n.writeHints(1)
		if strings.Contains(n.log.String(), "level=WARN") {
			t.Errorf("%s:\n%s", file, n.log.String())
		}
	}
}

// The operator may make the file writable again before the next start.
func TestOutdatedInventoryThatCouldNotBeRemovedIsNotBelieved(t *testing.T) {
	for _, isOutdated := range []bool{false, true} {
		n := filled(t)
		n.writeHints(1)
		if isOutdated {
			n.fs.Set(immutable(storage.InventoryFile)...)
			n.writeHints(1)
		}
		n.die()
		n.fs.Set()
		if isBelieved := n.start().loads[0].listings != nil; isBelieved == isOutdated {
			t.Errorf("outdated: %t, believed: %t", isOutdated, isBelieved)
		}
	}
}

func TestFlushMarkThatCouldNotBeRemovedIsNotBelieved(t *testing.T) {
	for _, withdrawn := range []bool{false, true} {
		n := filled(t)
		_, d := n.set.Log(tp("t", 0))
		n.set.MarkFlushed(1)
		n.fs.Set(immutable(flushMarkFile)...)
		if withdrawn {
			d.UnmarkFlushed()
		}
		n.fs = errfs.Wrap(n.disk.Crash(nil))
		if n.start().WasFlushed(1, []uuid.UUID{d.ID}) == withdrawn || len(n.told) > 0 {
			t.Errorf("withdrawn %t: the opposite is believed, or %v went offline", withdrawn, n.told)
		}
	}
}
