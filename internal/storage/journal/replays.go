package journal

import (
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"weir/internal/base/clock"
)

// replays has the replay of each log, by the name of its folder.
type replays map[string]*replay

// apply replays the copies of one file. It takes several logs at a time, because each needs a few reads of the disk.
func (all replays) apply(o *Options, copies []*segmentCopy, damaged bool) error {
	byFolder := map[string][]*segmentCopy{}
	for _, c := range copies {
		byFolder[c.folder] = append(byFolder[c.folder], c)
	}
	var g errgroup.Group
	g.SetLimit(clock.Parallelism(o.Clock, parallelSyncs))
	for _, folder := range slices.Sorted(maps.Keys(byFolder)) {
		if all[folder] == nil {
			all[folder] = &replay{o: o}
		}
		r := all[folder]
		r.damaged = damaged
		g.Go(func() error { return r.applyAll(byFolder[folder]) })
	}
	return g.Wait()
}

// sync makes the replays durable, and returns how many bytes they have written.
func (all replays) sync(o *Options) (bytes int64, err error) {
	var written syncList
	for _, r := range all {
		written.files = append(written.files, r.written.files...)
		written.folders = append(written.folders, r.written.folders...)
		bytes += r.bytes
	}
	return bytes, written.sync(o)
}

func (all replays) report() (synced Synced, isWhole bool) {
	synced, isWhole = Synced{}, true
	for folder, r := range all {
		switch {
		case r.mismatch:
			isWhole = false
		case r.found:
			synced[folder] = r.end
		}
	}
	return synced, isWhole
}
