package dirs

import (
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// fresh is a log that a power cut may take.
type fresh struct {
	p checkpoint.TopicPartition
	e *entry
}

// SyncNames makes what Create and Delete have done since the last call survive a power cut, many logs at once. It waits for
// the disk, which neither of them does. What a full disk did not allow is left to the next call.
func (s *Set) SyncNames() {
	s.mu.Lock()
	made := map[*Dir][]fresh{}
	for _, f := range s.fresh {
		if s.current[f.p] == f.e || s.future[f.p] == f.e {
			made[f.e.dir] = append(made[f.e.dir], f)
		}
	}
	s.fresh = nil
	var list []*Dir
	for _, d := range s.liveLocked() {
		if d.renamed || len(made[d]) > 0 {
			list = append(list, d)
		}
		d.renamed = false
	}
	s.mu.Unlock()
	for _, d := range list {
		var unsynced []*storage.Log
		for _, f := range made[d] {
			if f.e.log.IsNew() {
				unsynced = append(unsynced, f.e.log)
			}
		}
		err := s.judge(d, storage.SyncNewLogs(s.o.FS, d.Path, unsynced))
		if err == nil {
			if err = s.listNew(d, made[d]); err != nil && !storage.Transient(err) {
				s.Fail(d, err)
			}
		}
		full := storage.Transient(err)
		s.mu.Lock()
		if full {
			s.fresh = append(s.fresh, made[d]...)
			d.renamed = true
		}
		told := d.unsynced
		d.unsynced = full
		s.mu.Unlock()
		if full && !told {
			s.log.Warn("new logs are not yet durable; retrying", "dir", d.Path, "err", err)
		}
	}
}
