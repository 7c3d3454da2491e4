package segment

// CreatedMs is the time of Create or Open.
func (s *Segment) CreatedMs() int64 { return s.created.Load() }

// keepAgeLocked makes a change to the log file that adds no record, and then restores its modification time. If it
// cannot, as when another user owns the file, retention only keeps the segment longer.
func (s *Segment) keepAgeLocked(change func() error) error {
	modifiedMs, statErr := s.LastModifiedMs()
	err := change()
	if statErr == nil {
		_ = s.SetLastModifiedMs(modifiedMs)
	}
	return err
}

// RetentionTimestamp returns the largest timestamp, even if the time index has lost its last entries. The first call reads
// the batch headers after the batch that the index names. There are few unless timestamps are out of order.
func (s *Segment) RetentionTimestamp() (int64, error) {
	end := s.size.Load()
	known, err := s.LargestTimestamp()
	if err != nil {
		return 0, err
	}
	if s.hidden.Load() == nil {
		newer, err := s.findNewer(known, end)
		if err != nil {
			return 0, err
		}
		s.hidden.Store(&newer)
	}
	return max(known.Timestamp, *s.hidden.Load()), nil
}

// findNewer returns the largest timestamp above known's between its batch and position end, or -1.
func (s *Segment) findNewer(known TimestampOffset, end int64) (int64, error) {
	from, ok, err := s.Position(known.Offset)
	if err != nil || !ok || from.End() >= end {
		return -1, err
	}
	found, err := s.scanLargest(from.End(), end, known)
	if err != nil || found == known {
		return -1, err
	}
	return found.Timestamp, nil
}

// scanLargest returns the larger of known and the timestamps of the batches between two positions.
func (s *Segment) scanLargest(pos, end int64, known TimestampOffset) (TimestampOffset, error) {
	f, err := s.log.acquire(false)
	if err != nil {
		return known, err
	}
	defer f.Release()
	w := newWindow(s, f)
	defer w.free()
	return w.largestFrom(pos, end, known)
}
