package replication

import (
	"sync"
	"sync/atomic"

	"weir/internal/common/base/topicset"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// flushMark tracks a directory's mark, by which a broker knows after a crash of which topics it had flushed every
// record. A topic counts only if every directory's mark has it, so each disk can take it out without waiting for the
// others.
type flushMark struct {
	mu      sync.Mutex   // held while the file changes
	topics  topicset.Set // what the file says
	current atomic.Int64 // the view.flushChanges for which it says all that it can; 0: none
}

// findFlushedTopics returns the topics whose settings flush every record.
func findFlushedTopics(img *image.Image, settings *config.Effective) topicset.Set {
	return settings.FlushedTopics(func(yield func(string, map[string]string) bool) {
		for resource, overrides := range img.ConfigResources() {
			if resource.Type == image.ResourceTopic && !yield(resource.Name, overrides) {
				return
			}
		}
	})
}

// limitFlushMark must come before the logs get settings that contradict the mark.
func (d *disk) limitFlushMark(limit topicset.Set) {
	mark := &d.flushMark
	mark.mu.Lock()
	defer mark.mu.Unlock()
	mark.current.Store(0)
	if limit.Includes(mark.topics) || !d.dir.Online() {
		return
	}
	d.writeFlushMarkLocked(mark.topics.Intersect(limit))
}

// renewFlushMark adds topics to the mark once all their logs have the settings, and their earlier records are synced.
func (d *disk) renewFlushMark() {
	v := d.m.dispatcher.view.Load()
	isCurrent := d.flushMark.current.Load() == v.flushChanges
	if isCurrent || !d.m.joined.Load() || !d.o.Dirs.AllLoaded() || !d.m.dispatcher.isIdle() {
		return
	}
	for _, r := range d.listReplicas() {
		if !v.flushed.Has(r.Topic()) {
			continue
		}
		if err := r.Log().SyncRecords(); err != nil {
			d.m.report(r, err)
			return
		}
	}
	d.storeFlushMark(v)
}

// startFlushMark replaces the mark of the last run, whose settings may have been different. It needs no sync: the
// registration has either vouched for the records of a topic, or has taken its replicas out of every ISR and ELR.
func (d *disk) startFlushMark(v *view) {
	// A log that is still being loaded may turn out to be short, and would then remove the mark for the whole run.
	if v.flushed.IsEmpty() || !d.o.Dirs.AllLoaded() {
		d.dropFlushMark()
		return
	}
	d.storeFlushMark(v)
}

func (d *disk) dropFlushMark() {
	d.flushMark.mu.Lock()
	defer d.flushMark.mu.Unlock()
	d.flushMark.current.Store(0)
	d.writeFlushMarkLocked(topicset.Set{})
}

// storeFlushMark does nothing if the settings have changed since the view in which the logs were synced.
func (d *disk) storeFlushMark(synced *view) {
	mark := &d.flushMark
	mark.mu.Lock()
	defer mark.mu.Unlock()
	if d.m.dispatcher.view.Load().flushChanges != synced.flushChanges {
		return
	}
	mark.current.Store(synced.flushChanges)
	if !mark.topics.Includes(synced.flushed) {
		d.writeFlushMarkLocked(synced.flushed)
	}
}

// writeFlushMarkLocked leaves no mark if it cannot store this one.
func (d *disk) writeFlushMarkLocked(topics topicset.Set) {
	stored := false
	if !topics.IsEmpty() {
		stored = d.dir.MarkFlushed(d.o.Epoch(), topics)
	}
	if !stored {
		d.dir.UnmarkFlushed()
		topics = topicset.Set{}
	}
	d.flushMark.topics = topics
}
