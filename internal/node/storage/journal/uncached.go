package journal

import "time"

// A write that bypasses the page cache takes two more operations of the disk, for the parts of a page at its ends.
// A disk that is short of operations shows that by its long waits, and then gets cached writes again. An account as in
// inplace.go decides that.

const (
	// uncachedAllowance is what a write waits behind a dozen others of 1 MiB on a disk that takes 120 MB/s. It also
	// covers the pause of a container that has used up its processor time, and so needs the saving most.
	uncachedAllowance = 100 * time.Millisecond
	// uncachedFactor puts the smallest uncached write at 256 KiB. The journal takes no larger tail, so it never has to
	// read one back from the disk.
	uncachedFactor = 4
)

// IsLargeWrite reports whether a write of so many bytes saves enough by bypassing the page cache.
func (j *Journal) IsLargeWrite(bytes int64) bool {
	return bytes > uncachedFactor*j.o.Pace.LargeTail
}

// ClaimUncached reports whether the disk is fast enough for such a write. The caller then calls SettleUncached.
func (j *Journal) ClaimUncached() bool {
	j.inPlace.mu.Lock()
	defer j.inPlace.mu.Unlock()
	return j.inPlace.uncached.claim(j.o.Clock.Now(), uncachedAllowance)
}

// SettleUncached reports how long an uncached write has taken.
func (j *Journal) SettleUncached(took time.Duration) {
	j.inPlace.mu.Lock()
	defer j.inPlace.mu.Unlock()
	j.inPlace.uncached.settle(took, uncachedAllowance)
}
