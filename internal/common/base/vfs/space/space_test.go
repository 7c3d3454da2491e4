package space

import (
	"errors"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
)

func TestGateRarelyMeasuresALargeVolume(t *testing.T) {
	disk, measured := errfs.Wrap(memfs.New()), 0
	disk.Intercept = func(errfs.Op, string) error { measured++; return nil }
	g := &Gate{FS: disk, Dir: "/", Reserve: NewReserve(disk, "/reserve")}
	for range 100_000 {
		if err := g.TakeSpace(1000); err != nil {
			t.Fatal(err)
		}
	}
	if measured != 2 {
		t.Errorf("%d file operations for 100 MB", measured)
	}
}

func TestClaimsLeaveTheRestAndOutliveTheProcess(t *testing.T) {
	disk := memfs.New()
	disk.SetCapacity(100_000)
	r := NewReserve(disk, "/reserve")
	if err := r.Resize(100_000); err != nil {
		t.Fatal(err)
	}
	write := func(file string, size int, c Claim) error {
		return vfs.WriteFileAtomic(Lend(disk, func(string) (Claim, Claim) { return c, c }), file, make([]byte, size))
	}
	if err := write("/a", 40_000, Claim{r, 50}); err != nil || r.Held() != 60_000 {
		t.Fatalf("%d bytes are held: %v", r.Held(), err)
	}
	if err := write("/b", 20_000, Claim{r, 50}); !vfs.OutOfSpace(err) || r.Held() != 60_000 {
		t.Fatalf("beyond the claim, %d bytes are held: %v", r.Held(), err)
	}
	if err := write("/b", 60_000, Claim{NewReserve(disk, "/reserve"), 100}); err != nil {
		t.Fatal(err)
	}
}

func TestReserveSyncsOnlyWhatIsNewAndRetries(t *testing.T) {
	memory := memfs.New()
	disk, syncs := errfs.Wrap(memory), 0
	var failure error
	disk.Intercept = func(op errfs.Op, _ string) error {
		if op != errfs.Sync && op != errfs.SyncDir {
			return nil
		}
		syncs++
		return failure
	}
	r := NewReserve(disk, "/reserve")
	resize := func(size int64, wantSyncs int, wantErr error) {
		t.Helper()
		syncs = 0
		if err := r.Resize(size); err != nil {
			t.Fatal(err)
		}
		if err := r.Sync(); !errors.Is(err, wantErr) || syncs != wantSyncs {
			t.Fatalf("%d syncs: %v", syncs, err)
		}
	}
	failure = syscall.EIO
	resize(1000, 2, syscall.EIO)
	failure = syscall.ENOSPC
	resize(1000, 2, nil)
	failure = nil
	resize(1000, 2, nil)
	resize(1000, 0, nil)
	resize(2000, 1, nil)

	survivor := NewReserve(memory.Crash(nil), "/reserve")
	survivor.size.Store(2000)
	if !survivor.looksComplete() {
		t.Error("a power cut took a part of the reserve")
	}
}

func TestRefusalHoldsUntilSpaceIsFreedOrItIsOld(t *testing.T) {
	disk := memfs.New()
	disk.SetCapacity(100_000)
	g := &Gate{FS: disk, Dir: "/", Reserve: NewReserve(disk, "/reserve")}
	asked := map[*refusal]bool{}
	for range 2 * maxRefusalAge {
		if err := g.TakeSpace(99_000); !vfs.OutOfSpace(err) {
			t.Fatal(err)
		}
		asked[g.refusal.Load()] = true
		g.Expire()
	}
	if len(asked) != 2 {
		t.Errorf("the file system was asked %d times", len(asked))
	}
	last := &refusal{keep: 100, unused: 500}
	if last.covers(request{keep: 100, margin: 10}, 511) || last.covers(request{keep: 50}, 500) {
		t.Error("a refusal covers freed space or a smaller request")
	}
}

func BenchmarkAdmit(b *testing.B) {
	g := &Gate{FS: vfs.OS(), Dir: b.TempDir(), Reserve: new(Reserve)}
	for b.Loop() {
		if err := g.TakeSpace(1000); err != nil {
			b.Fatal(err)
		}
	}
}
