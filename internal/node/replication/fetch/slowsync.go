package fetch

import "time"

// A follower syncs after each response, so a heavy partition gets replica.fetch.max.bytes for each sync: 100 MB/s if a
// sync takes 10 ms. Where the sync takes longer than the fetch, the heavy partitions therefore share a larger window.
// A thin link never gets it, because there a larger response could miss the timeout again and again.

// slowSyncFactor is by how much that window exceeds replica.fetch.max.bytes.
const slowSyncFactor = 4

// turn describes the last fetch and the sync after it.
type turn struct {
	bytes       int
	fetch, sync time.Duration
}

// chooseWindow returns how many bytes the partitions with a backlog may share in the next response.
func (f *fetcher) chooseWindow() int32 {
	size, s := f.size.Size(), f.o.Fetch
	isLarge := f.turn.bytes >= int(s.PartitionMax)/2 // a small response says nothing about the link
	if f.key.lane != bulkLane || !s.PartitionMaxGrows || !isLarge || f.turn.sync <= f.turn.fetch {
		return size
	}
	return max(size, min(slowSyncFactor*s.PartitionMax, s.MaxBytes))
}
