package dirs

import (
	"os"
	"testing"

	"weir/internal/base/topicset"
	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
)

// The first start may end before it registers, and it overwrites the checkpoints that show what is missing.
func TestFlushMarkDoesNotOutliveTheEvidenceOfALoss(t *testing.T) {
	emptyLog := func(n *node) error {
		f, err := n.disk.Open("/b/t-1/00000000000000000000.log", os.O_WRONLY|os.O_TRUNC, 0)
		if err != nil {
			return err
		}
		return f.Close()
	}
	for name, c := range map[string]struct {
		unflushed  string
		damage     func(n *node) error
		wantFirst  bool
		wantSecond bool
	}{
		"nothing is lost": {"u", func(*node) error { return nil }, true, true},
		// It may have been deleted on purpose, which only the broker can tell.
		"a folder is gone":            {"u", func(n *node) error { return n.disk.RemoveAll("/b/t-1") }, true, false},
		"a log is emptied":            {"u", emptyLog, false, false},
		"an unflushed log is emptied": {"t", emptyLog, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.runInEpoch7()
			l, d := n.set.Log(tp("t", 1))
			l.SetHighWatermark(l.LogEnd())
			noError(t, d.WriteHighWatermarks())
			for _, d := range n.set.Dirs() {
				d.MarkFlushed(7, topicset.AllExcept(c.unflushed))
			}
			noError(t, n.disk.SyncVolume("/b"))
			startAfterPowerCut := func(damage func(*node) error) bool {
				noError(t, n.set.Crash())
				n.disk = n.disk.Crash(nil)
				noError(t, damage(n))
				o := n.options()
				o.FS = n.disk
				return n.startWith(o).WasFlushed(7, []uuid.UUID{idOfA, idOfB})
			}
			if got := startAfterPowerCut(c.damage); got != c.wantFirst {
				t.Errorf("the first start has the mark: %t", got)
			}
			if got := startAfterPowerCut(func(*node) error { return nil }); got != c.wantSecond {
				t.Errorf("the second start has the mark: %t", got)
			}
		})
	}
}

func TestConsumedFlushMarkCanBeRevoked(t *testing.T) {
	n := newNode(t)
	n.runInEpoch7()
	n.set.MarkFlushed(7)
	d := n.set.Dirs()[0]
	noError(t, d.consumeFlushMark())
	d.UnmarkFlushed()
	if text := d.readFlushMarkLocked(); text != "" {
		t.Errorf("the mark is still %q", text)
	}
}

func TestFlushedTopicsAreThoseOfEveryDirectory(t *testing.T) {
	for text, want := range map[string]string{
		"epoch=7 topics=except:b\n":  "except:a,b",
		"epoch=7 topics=only:a,b\n":  "only:b",
		"epoch=70 topics=except:b\n": "only:",
		"epoch=7 topics=except:b":    "only:", // cut short
		"7":                          "only:", // by release 0.8
	} {
		n := newNode(t)
		n.runInEpoch7()
		n.set.MarkFlushed(7)
		n.set.Dirs()[0].MarkFlushed(7, topicset.AllExcept("a"))
		noError(t, vfs.WriteHint(n.disk, "/b/"+flushMarkFile, []byte(text)))
		noError(t, n.disk.SyncVolume("/b"))
		noError(t, n.set.Crash())
		n.disk = n.disk.Crash(nil)
		o := n.options()
		o.FS = n.disk
		if got := n.startWith(o).FlushedTopics(7, []uuid.UUID{idOfA, idOfB}); got.String() != want {
			t.Errorf("%q: got %v, want %s", text, got, want)
		}
	}
}
