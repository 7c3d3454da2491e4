package dirs

// Verdict says how far the controller may trust this broker's logs after a start.
type Verdict struct {
	// PreviousEpoch goes into the registration. It is the broker epoch of the previous run if every log still holds what
	// it held then, and otherwise -1.
	PreviousEpoch int64
	// Clean means that the previous run also stopped cleanly.
	Clean bool
}

// Verdict judges the logs. Call it once, after Find and before any log changes. Logs that Load has not opened yet are not trusted.
func (s *Set) Verdict() Verdict {
	s.mu.Lock()
	cleanEpoch, loaded := s.cleanEpoch, s.loads != nil && len(s.loading) == 0
	s.mu.Unlock()
	switch {
	case !loaded:
		return Verdict{PreviousEpoch: -1}
	case cleanEpoch < 0:
		return Verdict{PreviousEpoch: s.IntactEpoch()}
	case s.Complete():
		return Verdict{PreviousEpoch: cleanEpoch, Clean: true}
	}
	return Verdict{PreviousEpoch: -1}
}
