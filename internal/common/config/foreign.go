package config

// This file lets another package translate a properties file that is not a node's, such as zookeeper.properties.

// Setting is one key=value of a file or of an --override.
type Setting struct {
	Key, Value string
	File       string // name of the file, or "--override"
	Line       int    // 0 for a setting that the translation made
}

// ParseSettings returns the settings of a file, followed by the overrides. It checks only their syntax.
func ParseSettings(name string, text []byte, overrides []string) ([]Setting, error) {
	all, err := parseSettings(name, text, overrides)
	return exportSettings(all), err
}

func exportSettings(all []setting) (out []Setting) {
	for _, s := range all {
		out = append(out, Setting{Key: s.key, Value: s.value, File: s.file, Line: s.line})
	}
	return out
}

// LoadSettings is Load for settings that are parsed already.
func (h Host) LoadSettings(settings []Setting) (*Static, []Warning, error) {
	var all []setting
	for _, s := range settings {
		all = append(all, setting{key: s.Key, value: s.Value, file: s.File, line: s.Line, derived: s.Line == 0})
	}
	return new(loader).build(h, all)
}

// OneLine makes a text from a file short and printable enough for a message.
func OneLine(text string) string { return oneLine(text) }
