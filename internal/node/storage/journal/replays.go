package journal

import (
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/common/base/clock"
)

// replays has the replay of each log, by the name of its folder.
type replays map[string]*replay

// list returns them in an order that a simulation can repeat.
func (all replays) list() []*replay {
	var list []*replay
	for _, folder := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[folder])
	}
	return list
}

// visit takes several logs at a time, because each needs a few operations of the disk.
func (all replays) visit(o *Options, visit func(*replay) error) error {
	var g errgroup.Group
	g.SetLimit(clock.Parallelism(o.Clock, parallelSyncs))
	for _, r := range all.list() {
		g.Go(func() error { return visit(r) })
	}
	return g.Wait()
}

// add replays the copies of one file.
func (all replays) add(o *Options, f *foundFile) error {
	byFolder := map[string][]*segmentCopy{}
	for _, c := range f.copies {
		c.source = f
		byFolder[c.folder] = append(byFolder[c.folder], c)
		if all[c.folder] == nil {
			all[c.folder] = &replay{o: o, folder: c.folder, topicID: c.topicID}
		}
	}
	return all.visit(o, func(r *replay) error { return r.add(byFolder[r.folder]) })
}

// finishShort frees space if a replay has lacked it, and tries again.
func (all replays) finishShort(o *Options) error {
	if !slices.ContainsFunc(all.list(), func(r *replay) bool { return r.shortage != nil }) {
		return nil
	}
	if o.RemoveDeleted != nil {
		if err := ignoreShortage(o.RemoveDeleted()); err != nil {
			return err
		}
	}
	return all.visit(o, func(r *replay) error { return ignoreShortage(r.finish()) })
}

// reportMismatches calls Incomplete once for all logs.
func (all replays) reportMismatches(o *Options) error {
	hasAny := false
	for _, r := range all {
		hasAny = hasAny || r.mismatch
		r.reported = r.mismatch
	}
	if !hasAny {
		return nil
	}
	return o.Incomplete()
}

func (all replays) logResult(o *Options, took time.Duration) {
	if len(all) == 0 {
		return
	}
	var bytes, waiting int64
	for _, r := range all {
		bytes += r.bytes
		if r.shortage != nil {
			waiting++
		}
	}
	o.Logger.Info("replayed the journal", "dir", o.Dir, "logs", len(all), "bytes", bytes, "took", took)
	if waiting > 0 {
		o.Logger.Warn("logs stay offline until there is space for their records in the journal; "+
			"trim or delete a topic, or free space", "dir", o.Dir, "logs", waiting)
	}
}
