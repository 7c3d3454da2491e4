package replication

import (
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/replication/partition"
)

// flushMark tracks a directory's mark, by which a broker knows after a power cut that it had flushed every record.
// The marks count only if every directory has one, so each disk can remove its own without waiting for the others.
type flushMark struct {
	mu     sync.Mutex // held while the file changes
	stored atomic.Bool
}

// flushesAllTopics reports whether every record is flushed by default, and no topic is an exception.
func flushesAllTopics(img *image.Image, defaults *config.Topic) bool {
	if defaults.FlushMessages != 1 {
		return false
	}
	for resource, values := range img.ConfigResources() {
		interval, set := values["flush.messages"]
		if set && resource.Type == image.ResourceTopic && config.Trim(interval) != "1" {
			return false
		}
	}
	return true
}

// revokeFlushMark must come before the logs get settings that contradict the mark.
func (d *disk) revokeFlushMark() {
	d.flushMark.mu.Lock()
	defer d.flushMark.mu.Unlock()
	if d.flushMark.stored.Load() && d.dir.Online() {
		d.dir.UnmarkFlushed()
		d.flushMark.stored.Store(false)
	}
}

// renewFlushMark stores the mark once the settings allow it, all logs have them, and the earlier records are synced.
func (d *disk) renewFlushMark() {
	v := d.m.dispatcher.view.Load()
	if !v.flushesAll || d.flushMark.stored.Load() || !d.m.joined.Load() || !d.m.dispatcher.isIdle() {
		return
	}
	for _, r := range d.listReplicas() {
		if err := r.Log().SyncRecords(); err != nil {
			d.m.report(r, err)
			return
		}
	}
	d.storeFlushMark(v)
}

// startFlushMark stores the mark of a new run at once. Opening the replicas has synced them.
func (d *disk) startFlushMark(v *view) {
	awaitsFlush := func(r *partition.Replica) bool { return r.Log().AwaitsFlush() }
	if v.flushesAll && !slices.ContainsFunc(d.listReplicas(), awaitsFlush) {
		d.storeFlushMark(v)
	}
}

// storeFlushMark does nothing if the settings have lapsed since the view in which the logs were synced.
func (d *disk) storeFlushMark(synced *view) {
	d.flushMark.mu.Lock()
	defer d.flushMark.mu.Unlock()
	if d.m.dispatcher.view.Load().flushLapses == synced.flushLapses {
		d.dir.MarkFlushed(d.o.Epoch())
		d.flushMark.stored.Store(true)
	}
}
