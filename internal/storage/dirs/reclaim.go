package dirs

import "time"

// ExpediteDeletions makes the next Tick remove the deleted logs of a directory, whatever is left of their delay.
func (s *Set) ExpediteDeletions(d *Dir) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.doomed {
		if s.doomed[i].dir == d {
			s.doomed[i].due = time.Time{}
		}
	}
}
