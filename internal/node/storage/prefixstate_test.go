package storage

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/segment"
)

// lostHeadState returns a log that starts locally at offset 4, and whose snapshot there is damaged.
func lostHeadState(t *testing.T) *tieredEnv {
	e := newTieredEnv(t)
	e.offload(0, 2)
	e.want(0, 4)
	e.flipBit(snapshotPath(testDir, 4, ""), 8*20)
	return e
}

func (e *tieredEnv) wantHeadStateLost(want bool) {
	e.t.Helper()
	if r := e.log.Audit(3); r.Findings.Has(audit.PrefixState) != want || (r.Damage != nil) != want {
		e.t.Fatalf("the audit reports %+v", r)
	}
}

func TestLostHeadStateIsReportedAtEachStartUntilAccepted(t *testing.T) {
	e := lostHeadState(t)
	e.stop()
	check(t, e.fs.Remove(snapshotPath(testDir, 6, "")))
	for range 2 {
		e.restart(e.fs)
		e.wantHeadStateLost(true)
		e.stop()
	}
	e.restart(e.fs)
	e.settle()
	check(t, e.log.AcceptLoss())
	e.wantHeadStateLost(false)
	e.stop()
	e.restart(e.fs)
	e.wantHeadStateLost(false)
}

func TestLostHeadStateIsNotMadeUp(t *testing.T) {
	e := lostHeadState(t)
	e.wantHeadStateLost(false)
	if _, err := e.log.Prefix().State(); !errors.Is(err, ErrChanged) || e.log.Prefix().Tiers().Settled {
		t.Fatalf("error %v, %+v", err, e.log.Prefix().Tiers())
	}
	e.wantHeadStateLost(true)
}

func TestEmptySegmentOfATieredLogIsAGap(t *testing.T) {
	for _, base := range []int64{1, 5} {
		e := newTieredEnv(t)
		e.offload(0, 2)
		e.stop()
		check(t, vfs.WriteFileAtomic(e.fs, segment.Path(testDir, base, segment.ExtLog, ""), nil))
		e.restart(e.fs)
		if r := e.log.Audit(3); !r.Findings.Has(audit.Gap) {
			t.Errorf("segment %d: the audit reports %+v", base, r)
		}
	}
}

func TestUploadBeginsAfterDamageBelowTheLogStart(t *testing.T) {
	e := newTieredEnv(t)
	size := len(build(spec{}))
	for range 4 {
		e.append(spec{leader: 3})
	}
	e.log.SetHighWatermark(10)
	check(t, e.log.Roll())
	_, err := e.log.SetLogStart(8)
	check(t, err)
	path := segment.Path(testDir, 6, segment.ExtLog, "")
	e.flipBit(path, 8*(size+65))
	u, err := e.log.OpenUpload(t.Context(), 6)
	check(t, err)
	defer u.Close()
	raw, err := io.ReadAll(u)
	if check(t, err); u.Base != 8 || u.End != 10 || u.Size != int64(2*size) || !bytes.Equal(raw, e.content(path)[2*size:]) {
		t.Errorf("%+v reads as %d bytes", u.LocalSegment, len(raw))
	}
	if want := []byte{0, 0, 0, 1, 0, 0, 0, byte(size)}; !bytes.Equal(u.OffsetIndex, want) || u.TimestampMs != start.UnixMilli() {
		t.Errorf("offset index %v, timestamp %d", u.OffsetIndex, u.TimestampMs)
	}
}

func (e *tieredEnv) wantAbortFromTheHead() {
	e.t.Helper()
	if start, got, err := e.log.Prefix().Aborted(OpenTxns{}); start != 4 || err != nil || !slices.Equal(got, []AbortedTxn{{FirstOffset: 1}}) {
		e.t.Fatalf("at offset %d: %v, %v", start, got, err)
	}
}

func TestAbortFromTheHeadDoesNotDependOnAnUncheckedIndex(t *testing.T) {
	for bit := range 8 * 34 {
		e := newTieredEnv(t)
		e.offload(0, 2)
		e.wantAbortFromTheHead()
		e.stop()
		e.flipBit(segment.Path(testDir, 4, segment.ExtTxnIndex, ""), bit)
		e.restart(e.fs)
		e.wantAbortFromTheHead()
	}
}

func TestAbortFromTheHeadIsForgottenWithItsMarker(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	e.stop()
	e.restart(e.fs)
	e.wantAbortFromTheHead()
	_, err := e.log.Truncate(4)
	check(t, err)
	if _, got, err := e.log.Prefix().Aborted(OpenTxns{}); err != nil || len(got) > 0 {
		t.Errorf("%v, %v", got, err)
	}
}

func TestAbortFromTheHeadOutlastsTheLossOfItsSnapshot(t *testing.T) {
	e := lostHeadState(t)
	e.stop()
	e.restart(e.fs)
	if _, _, err := e.log.Prefix().Aborted(OpenTxns{}); !errors.Is(err, ErrChanged) {
		t.Fatalf("error %v", err)
	}
	check(t, e.log.AcceptLoss())
	e.wantAbortFromTheHead()
}

func TestSnapshotThatWentWithItsSegmentIsNoLoss(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0)
	before := e.log.view.Load()
	e.offload(2)
	if _, err := e.log.producers.openAtLocalStart(before); !errors.Is(err, ErrChanged) {
		t.Fatalf("error %v", err)
	}
	e.wantHeadStateLost(false)
}
