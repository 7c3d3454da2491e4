package registry

import (
	"errors"

	"weir/internal/common/base/sorted"
)

// Contents is what a client has read from a registry.
type Contents struct {
	Versions []*Version
	Configs  map[Subject]Config
	Modes    map[Subject]Mode
}

// NewState returns a state with the contents, on which a client can try changes before it sends them.
func NewState(c Contents) (*State, error) {
	var records []Record
	for _, v := range c.Versions {
		records = append(records, v.encode(v.Deleted))
	}
	for subject, config := range c.Configs {
		records = append(records, newRecord(keyConfig, subject, config))
	}
	for subject, mode := range c.Modes {
		records = append(records, newRecord(keyMode, subject, modeValue{mode}))
	}
	state, skipped := new(State).Apply(records)
	return state, errors.Join(skipped...)
}

// WithMode returns a state in which a subject has a mode that nothing overrides.
func (s *State) WithMode(subject Subject, mode Mode) *State {
	b := s.derive()
	for _, source := range lineage(subject) {
		sorted.Put(b.draft, &b.modes, source.String(), mode)
	}
	return b.State
}
