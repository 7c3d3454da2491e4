package storage

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// writeLayout appends as a follower does. In a layout, a digit is a record of that leader epoch, a dot is an offset
// that compaction has removed, and a bar begins a segment.
func (e *env) writeLayout(layout string) {
	e.t.Helper()
	next := e.log.LogEnd()
	for _, c := range layout {
		switch c {
		case '|':
			check(e.t, e.log.Roll())
			continue
		case '.':
		default:
			raw := build(spec{at: next, leader: c - '0'})
			_, err := e.log.Append(raw, Append{LeaderEpoch: 9, Origin: producer.OriginReplication, TxnVersion: -1})
			check(e.t, err)
		}
		next++
	}
}

// copyFiles returns the log's files by name.
func (e *env) copyFiles() map[string][]byte {
	files := map[string][]byte{}
	for _, name := range e.names("") {
		raw, err := vfs.ReadFile(e.fs, path.Join(testDir, name))
		check(e.t, err)
		files[name] = raw
	}
	return files
}

func (e *env) listBoundaries() []string {
	return slices.DeleteFunc(e.names(""), func(name string) bool { return !strings.HasPrefix(name, boundaryPrefix) })
}

func (e *env) isSpliced() bool { return e.log.Audit(9).Findings.Has(audit.Surplus) }

// oldCopy is a log that ended in stale records when it was copied. The committed ones have replaced them since.
type oldCopy struct{ common, stale, committed string }

// restoration says how an old copy is put over its log.
type restoration struct {
	flushed   bool // before the copy was made; otherwise it has no epoch file
	alone     bool // the newer checkpoints of the log directory stay
	cleanStop bool
}

func listRestorations() []restoration {
	var all []restoration
	for bits := range 8 {
		how := restoration{flushed: bits&1 != 0, alone: bits&2 != 0, cleanStop: bits&4 != 0}
		if how.flushed || !how.alone { // otherwise no file shows a change, which the manual lists as a limit
			all = append(all, how)
		}
	}
	return all
}

// restore opens the resulting log, and returns the committed history too. between may change the log before it stops.
func (c oldCopy) restore(t *testing.T, how restoration, between func(*env)) (*env, epoch.History, error) {
	e := newEnv(t, nil)
	e.writeLayout(c.common)
	fork := e.log.LogEnd()
	e.writeLayout(c.stale)
	if how.flushed {
		check(t, e.log.Flush(-1))
	}
	files, oldPoint := e.copyFiles(), e.log.RecoveryPoint()
	_, err := e.log.Truncate(fork)
	check(t, err)
	e.writeLayout(c.committed)
	committed := e.log.epochs.History()
	if between != nil {
		between(e)
	}
	check(t, e.log.Flush(e.log.Local().ActiveBase()))
	if how.cleanStop {
		check(t, e.log.Close())
	} else {
		e.log.Abandon()
	}
	e.checkpoint()
	e.clean = how.cleanStop
	for name, content := range files {
		e.write(name, string(content))
	}
	if !how.alone {
		e.point, e.start, e.clean = oldPoint, 0, false
	}
	o := e.options()
	if e.clean {
		o.Evidence.Inventory = new(e.log.Inventory())
	}
	e.log, err = openLocal(o)
	return e, committed, err
}

// findWrongRecord truncates as the first fetches would, and returns the first offset with a readable stale record.
func (e *env) findWrongRecord(leader epoch.History, leaderEnd int64) (offset int64, found bool) {
	for e.log.LogEnd() > 0 {
		last, _ := e.log.LatestEpoch()
		theirs := leader.Match(last, leaderEnd)
		if theirs.Epoch == last && theirs.EndOffset >= e.log.LogEnd() {
			break
		}
		ours := e.log.EndOffsetForEpoch(theirs.Epoch)
		_, err := e.log.Truncate(max(min(ours.EndOffset, theirs.EndOffset), 0))
		if err != nil {
			return 0, false // it waits for the repair
		}
	}
	for offset := e.log.LocalStart(); offset < e.log.LogEnd(); offset++ {
		r, err := e.log.Read(offset, 1, e.log.LogEnd(), true)
		if err != nil {
			continue
		}
		r.Release()
		want, _ := leader.At(offset)
		if got := e.log.view.Load().epochAt(offset); got >= 0 && got != want {
			return offset, true
		}
	}
	return 0, false
}

func TestOldCopyThatEndsAtANewerSegmentIsDamage(t *testing.T) {
	for name, c := range map[string]oldCopy{
		"a new epoch begins there":    {"00", "00", "11|22"},
		"an epoch continues there":    {"00", "00", "11|11"},
		"many epochs and segments on": {"00", "00", "11|22|34|56|78"},
		"several stale segments":      {"0|0", "0|1|1", "222|22"},
		"the stale epoch is higher":   {"00", "22", "00|00|33"},
		"it hides the previous epoch": {"00", "22", "00|11"},
		"the whole log is stale":      {"", "00", "11|11"},
	} {
		for _, how := range listRestorations() {
			t.Run(fmt.Sprintf("%s/%+v", name, how), func(t *testing.T) {
				e, _, err := c.restore(t, how, nil)
				check(t, err)
				for _, clean := range []bool{false, true, true} {
					if report := e.log.Audit(9); report.Damage == nil || !e.isSpliced() {
						t.Fatalf("findings: %v", report.Findings)
					}
					e.reopen(clean)
				}
				check(t, e.log.AcceptLoss())
				e.reopen(true)
				if e.isSpliced() {
					t.Error("the finding has returned after it was accepted")
				}
			})
		}
	}
}

// unloadedRemote does not know the remote segments yet.
type unloadedRemote struct{ Remote }

func (unloadedRemote) View(uuid.UUID, int32) (RemoteView, bool) { return nil, false }
func (unloadedRemote) Wake(uuid.UUID, int32)                    {}

func TestOldCopyIsFoundAfterDeletions(t *testing.T) {
	compact := func(e *env) { e.cfg.CleanupCompact = true }
	for name, c := range map[string]struct {
		oldCopy
		between func(*env)
	}{
		"the newer segment begins with a gap": {oldCopy{"00", "00", "11|..22"}, compact},
		"a gap follows the copy":              {oldCopy{"00", "00", "1111|22"}, compact},
		"retention has passed the fork": {oldCopy{"00", "00", "11|22"}, func(e *env) {
			e.deleteBelow(4)
		}},
		"the log has started from remote storage": {oldCopy{"00", "00", ""}, func(e *env) {
			e.cfg.RemoteStorage = true
			e.reopen(true)
			e.log.Start(e.cfg, unloadedRemote{})
			epochs := epoch.History{{Epoch: 0, StartOffset: 0}, {Epoch: 1, StartOffset: 2}}
			check(e.t, e.log.RestartAfter(PrefixState{End: 4, Epochs: epochs, Producers: producer.Encode(nil)}))
			e.writeLayout("22")
			e.cfg.RemoteStorage = false // so that the next start needs no store
		}},
	} {
		t.Run(name, func(t *testing.T) {
			e, _, err := c.restore(t, restoration{flushed: true}, c.between)
			check(t, err)
			if !e.isSpliced() {
				t.Errorf("findings: %v", e.log.Audit(9).Findings)
			}
		})
	}
}

// deleteBelow raises the log start, and lets retention remove the segments below it.
func (e *env) deleteBelow(offset int64) {
	e.log.SetHighWatermark(e.log.LogEnd())
	_, err := e.log.SetLogStart(offset)
	check(e.t, err)
	_, err = e.log.Retain(e.clock.Now())
	check(e.t, err)
	e.clock.Advance(time.Hour)
	check(e.t, e.log.RunDeletes(e.clock.Now()))
}

// drawLayout returns records whose epochs rise from first, and the last epoch.
func drawLayout(d *rng.Source, count int, first byte) (layout string, last byte) {
	last = first
	for range count {
		layout += string(last)
		if d.IntN(3) == 0 {
			layout += "|"
		}
		if d.IntN(4) == 0 && last < first+2 {
			last++
		}
	}
	return layout, last
}

func TestNoOldCopyLeavesAReadableStaleRecord(t *testing.T) {
	for seed := range uint64(100) {
		d := rng.New(seed)
		var c oldCopy
		var last byte
		c.common, last = drawLayout(d, d.IntN(4), '0')
		if seed%2 == 0 {
			c.stale, last = drawLayout(d, 1+d.IntN(4), last)
			c.committed, _ = drawLayout(d, 1+d.IntN(10), last+1)
		} else { // an unclean election has chosen a log with older epochs
			c.committed, last = drawLayout(d, 1+d.IntN(10), last)
			c.stale, _ = drawLayout(d, 1+d.IntN(4), last+1)
			c.committed += "9"
		}
		c.requireNoStaleRecord(t)
	}
}

func TestOldCopyThatOverlapsALowerEpochLeavesNoStaleRecord(t *testing.T) {
	oldCopy{"00|", "333", "00|19"}.requireNoStaleRecord(t)
}

// requireNoStaleRecord requires that the log counts as damaged, or that following its leader corrects it.
func (c oldCopy) requireNoStaleRecord(t *testing.T) {
	end := int64(len(strings.ReplaceAll(c.common+c.committed, "|", "")))
	for _, how := range listRestorations() {
		e, committed, err := c.restore(t, how, nil)
		if errors.As(err, new(*CorruptError)) {
			continue
		}
		check(t, err)
		if e.log.Audit(9).Damage != nil {
			continue
		}
		if offset, found := e.findWrongRecord(committed, end); found {
			t.Errorf("%+v, %+v: offset %d is stale", c, how, offset)
		}
	}
}

func TestBoundariesAcceptOneHistory(t *testing.T) {
	for name, change := range map[string]func(*env){
		"a crash before the epoch file is written": func(e *env) { e.writeLayout("00|11|22") },
		"epochs that fall in a very old log":       func(e *env) { e.writeLayout("0055|33") },
		"the epoch of a segment's last batch is damaged": func(e *env) {
			e.writeLayout("111|22")
			e.log.Abandon()
			const lowByteOfEpoch = 15
			e.flipBit(firstFile(segment.ExtLog), 8*(2*len(build(spec{}))+lowByteOfEpoch)+2)
			e.open()
		},
		"a truncation and a roll at the same offset": func(e *env) {
			e.writeLayout("0000|11")
			_, err := e.log.Truncate(2)
			check(t, err)
			e.writeLayout("22|33")
		},
		"a lost tail and a roll at the same offset": func(e *env) {
			e.writeLayout("0000|11")
			e.log.Abandon()
			e.cutFile(segment.Name(0, segment.ExtLog, ""), int64(2*len(build(spec{}))))
			e.open()
			e.writeLayout("22|33")
		},
		"epochs that are rebuilt after compaction": func(e *env) {
			e.cfg.CleanupCompact = true
			e.writeLayout("0011|22")
			check(t, e.log.Close())
			e.checkpoint()
			e.cutFile(segment.Name(0, segment.ExtLog, ""), int64(2*len(build(spec{}))))
			for _, ext := range []string{segment.ExtIndex, segment.ExtTimeIndex} {
				e.cutFile(segment.Name(0, ext, ""), 0)
			}
			check(t, e.fs.Remove(path.Join(testDir, checkpoint.LeaderEpochFile)))
			o := e.options()
			o.Evidence.Cleaned = 4
			var err error
			e.log, err = openLocal(o)
			check(t, err)
			check(t, e.log.Close())
			e.open()
		},
		"an old entry of the epoch file is damaged": func(e *env) {
			e.writeLayout("0022|3456789")
			check(t, e.log.Close())
			e.checkpoint()
			e.write(checkpoint.LeaderEpochFile, "0\n9\n0 0\n1 2\n3 4\n4 5\n5 6\n6 7\n7 8\n8 9\n9 10\n")
			e.open()
		},
		"the stale records are below the log start": func(e *env) {
			restored, _, err := oldCopy{"00", "00", "11|22"}.restore(t, restoration{flushed: true}, nil)
			check(t, err)
			*e = *restored
			e.start = 4
		},
		"an old copy of the same history": func(e *env) {
			restored, _, err := oldCopy{"0011", "", "|22"}.restore(t, restoration{flushed: true}, nil)
			check(t, err)
			*e = *restored
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t, nil)
			change(e)
			for _, clean := range []bool{false, true} {
				e.reopen(clean)
				if e.isSpliced() {
					t.Fatalf("findings: %v", e.log.Audit(9).Findings)
				}
			}
		})
	}
}

func TestBoundariesGoWithTheirSegments(t *testing.T) {
	e := newEnv(t, nil)
	e.writeLayout("00|01|22|")
	if got := e.listBoundaries(); !slices.Equal(got, []string{".weir-boundary-2.0.0", ".weir-boundary-4.1.2"}) {
		t.Errorf("got %v", got)
	}
	e.deleteBelow(4)
	if got := e.listBoundaries(); !slices.Equal(got, []string{".weir-boundary-4.1.2"}) {
		t.Errorf("after retention: %v", got)
	}
}

func TestAppendNeedsNoBoundary(t *testing.T) {
	e := newEnv(t, nil)
	e.fs = errfs.Wrap(e.fs, errfs.Rule{Op: errfs.Create, Path: boundaryPrefix + "*", Err: syscall.ENOSPC})
	e.reopen(true)
	e.writeLayout("00|11")
	same(t, "offsets", e.offsets(), seq(0, 4))
	if got := e.listBoundaries(); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestBoundariesOfReplacedSegmentsAreIgnored(t *testing.T) {
	for _, layout := range []string{"22|33", "22|22", "22|", "22|.3|44"} {
		for _, losesEpochs := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/%t", layout, losesEpochs), func(t *testing.T) {
				e := newEnv(t, nil)
				e.writeLayout("0000|11")
				outdated := e.listBoundaries()
				_, err := e.log.Truncate(2)
				check(t, err)
				e.writeLayout(layout)
				check(t, e.log.Close())
				e.checkpoint()

				// Apache Kafka and Weir 0.7 neither write nor remove these files.
				for _, name := range e.listBoundaries() {
					check(t, e.fs.Remove(path.Join(testDir, name)))
				}
				e.write(outdated[0], "")
				if losesEpochs {
					check(t, e.fs.Remove(path.Join(testDir, checkpoint.LeaderEpochFile)))
				}
				e.open()
				e.writeLayout("55")
				for _, clean := range []bool{false, true} {
					e.reopen(clean)
					if e.isSpliced() {
						t.Fatalf("findings: %v", e.log.Audit(9).Findings)
					}
				}
			})
		}
	}
}
