package config

import "strings"

// Reread returns what the config providers now give for a listener's key, if value is what they gave at the start.
// It returns any other value, such as a dynamic one, unchanged.
func (s *Static) Reread(listener, key, value string) (string, error) {
	set, ok := s.settings["listener.name."+strings.ToLower(listener)+"."+key]
	if !ok {
		set = s.settings[key]
	}
	if set.source == nil || strings.TrimSpace(set.value) != value {
		return value, nil
	}
	now, _, err := s.providers.expand(set.source.written)
	return now, err
}
