package producer

// Get returns a copy of a producer; ok is false if it is unknown.
func (s *State) Get(id int64) (p Producer, ok bool) { return s.lookup(id), s.producers.get(id) != nil }

// Open returns copies of the producers with an open transaction, the oldest first. The error is the cause of a suspension.
func (s *State) Open() ([]Producer, error) {
	if s.suspended != nil {
		return nil, s.suspended.cause
	}
	var open []Producer
	for n := s.txns.oldest; n != nil; n = n.newer {
		open = append(open, n.Producer)
	}
	return open, nil
}
