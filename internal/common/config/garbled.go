package config

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/spelling"
)

// assignment matches the rest of a line after its key, and captures the value. The separator may be a Unicode look-alike.
var assignment = regexp.MustCompile(`^\s*[=:＝：\x{a0}]\s*(\S+)`)

// checkGarbled refuses a line that was meant to set a safety plug-in but does not parse as its key. Kafka would ignore the line,
// but whoever wrote it would take a node that starts for a protected one.
func checkGarbled(s setting) error {
	_, _, known := BaseKey(s.key)
	text := s.value
	if !known {
		text = s.key + " " + s.value
	}
	for _, k := range Keys(ScopeBroker) {
		if withoutPlugin(k.Name) == "" {
			continue
		}
		var value string
		_, rest, _ := strings.Cut(text, k.Name)
		if m := assignment.FindStringSubmatch(rest); m != nil { // a missing line end, or a stray backslash before it
			value = m[1]
		} else if !known && resembles(s.key, k.Name) {
			value = s.value
		}
		why := k.pluginRefusal(value)
		if k.Name == keyAuthorizer && value != "" {
			why = withoutPlugin(k.Name)
		}
		if why != "" {
			return &Error{
				File:   s.file,
				Line:   s.line,
				Reason: "this looks like " + k.Name + ", misspelled or joined to another line: " + why,
			}
		}
	}
	if known {
		return nil
	}
	if reason := explainMistypedCleanup(s.key, s.value); reason != "" {
		return &Error{File: s.file, Line: s.line, Reason: reason}
	}
	return nil
}

// explainMistypedCleanup objects to a near miss of a key that keeps records, or to its name for a topic, if the default
// would then delete records that the value was meant to keep. Otherwise it returns "".
func explainMistypedCleanup(key, value string) string {
	const day, week = 24 * time.Hour, 7 * 24 * time.Hour
	value = Trim(value)
	for _, c := range []struct {
		written, meant string
		unit, builtIn  time.Duration
	}{
		{"retention.hours", "log.retention.hours", time.Hour, week},
		{"retention.days", "log.retention.hours", day, week},
		{"retention.minutes", "log.retention.minutes", time.Minute, week},
		{"retention.ms", "log.retention.ms", time.Millisecond, week},
		{"delete.retention.ms", "log.cleaner.delete.retention.ms", time.Millisecond, day},
		{"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", time.Millisecond, 0},
		{"cleanup.policy", "log.cleanup.policy", 0, 0},
	} {
		if value == "" || !resembles(key, "log."+c.written) && !resembles(key, c.written) {
			continue
		}
		defaultKeepsAsMuch := value == "delete"
		if c.unit > 0 {
			count, err := strconv.ParseUint(value, 10, 64)
			defaultKeepsAsMuch = err == nil && count <= uint64(c.builtIn/c.unit)
		}
		if defaultKeepsAsMuch {
			return ""
		}
		const format = "a node has no key %q, and the default could delete records; use %s, or remove it"
		return fmt.Sprintf(format, key, c.meant)
	}
	return ""
}

// resembles reports whether written is name apart from case, punctuation, invisible characters, a KAFKA_ prefix and a small typo.
func resembles(written, name string) bool {
	if len(written) > 10*len(name) { // a key can be megabytes long
		return false
	}
	return spelling.IsWithin(strings.TrimPrefix(letters(written), "kafka"), letters(name), 2)
}

func letters(s string) string {
	return strings.Map(func(r rune) rune {
		if r < 'a' || r > 'z' {
			return -1
		}
		return r
	}, strings.ToLower(s))
}
