package capture

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/base/clock"
)

// These bound the memory: a fetcher holds two responses, and a write up to two forms of its chunk.
const (
	parallelFetches    = 6
	parallelWrites     = 12
	partitionsPerFetch = 200
)

// maxBurst is how far the fetches of short-lived records may get ahead of the rate.
const maxBurst = time.Minute

func (r *run) createFetchers() {
	for range parallelFetches {
		r.fetchers = append(r.fetchers, &fetcher{run: r})
	}
	r.writeSlots = make(chan struct{}, parallelWrites)
	for range parallelWrites {
		r.writeSlots <- struct{}{}
	}
}

func (r *run) closeFetchers() {
	for _, f := range r.fetchers {
		f.disconnect()
	}
}

// copyRecords brings the logs up to their partitions' ends.
func (r *run) copyRecords(ctx context.Context, parts []*partition) {
	r.retryPartitions(ctx, parts, func(parts []*partition) {
		for _, p := range parts {
			p.replica = p.leader
			p.next = p.log.End
			// A cluster that was rolled back to a snapshot of its disks uses the same epochs again.
			hasGrown := p.previous != nil && p.log.End == p.previous.End && p.end > p.log.End
			if hasGrown || !p.topic.hasID || p.epoch < 0 { // nothing else would show a change
				p.log.SourceEpoch = unchecked
			}
		}
		r.relocate(ctx, keep(parts, func(p *partition) bool { return p.failures > 0 || p.end < p.log.End }))
		r.fetchAll(ctx, parts)
		// What is left was redirected to a follower.
		r.fetchAll(ctx, parts)
		for _, p := range parts {
			if p.needsFetch() {
				p.err = errNoRecords
			}
			if p.err != nil {
				continue
			}
			p.log.Filling = backup.Filling{}
			if p.endAt.After(p.log.Current) {
				p.log.Current = p.endAt.UTC()
			}
		}
	})
}

func (r *run) fetchAll(ctx context.Context, parts []*partition) {
	jobs := planJobs(keep(parts, (*partition).needsFetch), int64(r.FetchBytes))
	var taken atomic.Int64
	count := min(len(jobs), len(r.fetchers))
	clock.All(r.Clock, count, count, func(i int) {
		f := r.fetchers[i]
		f.unreachable = map[int32]error{}
		for ctx.Err() == nil {
			next := int(taken.Add(1)) - 1
			if next >= len(jobs) {
				return
			}
			f.copyJob(ctx, jobs[next])
		}
	})
}

// planJobs groups the partitions that are fetched together: one that is far behind, or many of the same broker.
func planJobs(parts []*partition, fetchBytes int64) [][]*partition {
	slices.SortStableFunc(parts, func(a, b *partition) int { return cmp.Compare(a.replica, b.replica) })
	var small, large [][]*partition
	var bytes int64
	for _, p := range parts {
		size := p.estimateBytes()
		last := len(small) - 1
		switch {
		case size >= fetchBytes:
			large = append(large, []*partition{p})
		case last < 0, small[last][0].replica != p.replica, len(small[last]) == partitionsPerFetch,
			bytes+size > fetchBytes:
			small = append(small, []*partition{p})
			bytes = size
		default:
			small[last] = append(small[last], p)
			bytes += size
		}
	}
	// Neighbours in a topic have different leaders, so this order spreads the load.
	slices.SortFunc(large, func(a, b []*partition) int {
		return cmp.Or(cmp.Compare(a[0].topic.Name, b[0].topic.Name), cmp.Compare(a[0].index, b[0].index))
	})
	return append(small, large...)
}

// chargeRate counts the bytes of a fetch that began at a time, and returns how long to wait.
func (r *run) chargeRate(began time.Time, bytes int) time.Duration {
	if r.BytesPerSecond == 0 {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.paidUntil.Before(began) {
		r.paidUntil = began
	}
	r.paidUntil = r.paidUntil.Add(time.Duration(bytes) * time.Second / time.Duration(r.BytesPerSecond))
	if r.defersRate {
		return r.paidUntil.Sub(r.Clock.Now()) - maxBurst
	}
	return r.paidUntil.Sub(r.Clock.Now())
}

func (r *run) countCopied(bytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copiedBytes += int64(bytes)
	if r.OnProgress != nil {
		r.OnProgress(r.copiedBytes)
	}
}
