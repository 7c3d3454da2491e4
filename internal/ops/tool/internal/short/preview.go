package short

import "weir/internal/ops/admin"

// ShowPreview prints the notes and the risks of a change.
func (s *Session) ShowPreview(p admin.Preview) {
	for _, note := range p.Notes {
		s.Errorf("%s", note)
	}
	s.Warn(p.Risks)
}
