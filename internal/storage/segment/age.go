package segment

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
	f, err := s.log.acquire(false)
	if err != nil {
		return -1, err
	}
	defer f.Release()
	w := newWindow(s, f)
	defer w.free()
	found, err := w.largestFrom(from.End(), end, known)
	if err != nil || found == known {
		return -1, err
	}
	return found.Timestamp, nil
}
