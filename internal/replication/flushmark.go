package replication

import (
	"sync/atomic"

	"weir/internal/config"
	"weir/internal/metadata/image"
)

// flushMark tracks the mark by which a broker knows, after a power cut, that it had flushed every record.
// Manager.applying guards all changes.
type flushMark struct {
	stored bool
	// dueFor is the image whose settings allow the mark, until the records from before them are synced.
	dueFor atomic.Pointer[image.Image]
}

// flushesAllTopics reports whether every record is flushed by default, and no topic is an exception.
func (m *Manager) flushesAllTopics(img *image.Image) bool {
	if m.TopicDefaults().FlushMessages != 1 {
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

// revokeFlushMark removes the mark if an image's settings contradict it. Call it before the logs get those settings.
func (m *Manager) revokeFlushMark(img *image.Image) {
	m.flushMark.dueFor.Store(nil)
	if m.flushMark.stored && !m.flushesAllTopics(img) {
		m.o.Dirs.UnmarkFlushed()
		m.flushMark.stored = false
	}
}

// planFlushMark lets the next tick store the mark if an image's settings allow it. The logs must have those settings.
func (m *Manager) planFlushMark(img *image.Image) {
	if m.joined.Load() && !m.flushMark.stored && m.flushesAllTopics(img) {
		m.flushMark.dueFor.Store(img)
	}
}

// storeFlushMark stores a mark that is due. It syncs without the lock, because that can take long.
func (m *Manager) storeFlushMark() {
	img := m.flushMark.dueFor.Load()
	if img == nil {
		return
	}
	for _, r := range m.list() {
		if err := r.Log().SyncRecords(); err != nil {
			m.report(r, err)
			return
		}
	}
	m.applying.Lock()
	defer m.applying.Unlock()
	if m.flushMark.dueFor.Load() == img {
		m.storeFlushMarkLocked()
	}
}

// startFlushMark stores the mark of a new run at once. Opening the replicas has synced them, so that is quick.
func (m *Manager) startFlushMark(img *image.Image) {
	m.planFlushMark(img)
	if m.flushMark.dueFor.Load() == nil {
		return
	}
	for _, r := range m.list() {
		if r.Log().AwaitsFlush() {
			return
		}
	}
	m.storeFlushMarkLocked()
}

func (m *Manager) storeFlushMarkLocked() {
	m.o.Dirs.MarkFlushed(m.o.Epoch())
	m.flushMark.stored = true
	m.flushMark.dueFor.Store(nil)
}
