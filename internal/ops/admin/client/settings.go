package client

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/ops/cli"
)

// settings reads properties one by one. The first that is wrong is kept as err, in the words of Apache Kafka's clients.
type settings struct {
	props   Properties
	known   []string
	clamped []string // key=value, as it counts instead of what was given
	err     error
}

func (s *settings) get(key string) (string, bool) {
	s.known = append(s.known, key)
	v, ok := s.props[key]
	return strings.TrimSpace(v), ok
}

// invalidSetting is the error for a value of the wrong type or out of range.
type invalidSetting struct{ key, value, why string }

func (e invalidSetting) Error() string {
	return fmt.Sprintf("Invalid value %s for configuration %s: %s", e.value, e.key, e.why)
}

func (s *settings) refuse(key, value, why string) {
	if s.err == nil {
		s.err = invalidSetting{key, value, why}
	}
}

// number is a setting of 32 or 64 bits, at least least.
func (s *settings) number(key string, without, least int64, bits int) int64 {
	text, ok := s.get(key)
	if !ok {
		return without
	}
	n, err := strconv.ParseInt(text, 10, bits)
	switch {
	case err != nil:
		s.refuse(key, text, "Not a number of type "+map[int]string{32: "INT", 64: "LONG"}[bits])
	case n < least:
		s.refuse(key, text, fmt.Sprintf("Value must be at least %d", least))
	}
	return n
}

func (s *settings) int(key string, without, least int64) int64 {
	return s.number(key, without, least, 32)
}
func (s *settings) long(key string, without, least int64) int64 {
	return s.number(key, without, least, 64)
}

// checkTimeouts checks the settings that are read later with Properties.Duration.
func (s *settings) checkTimeouts() {
	s.int("request.timeout.ms", 0, 0)
	s.int("default.api.timeout.ms", 0, 0)
}

// millis is a duration that Apache Kafka counts in milliseconds.
func (s *settings) millis(key string, without time.Duration) time.Duration {
	return s.millisWithin(key, without, 0, unlimited)
}

// unlimited is the longest duration that requests can name.
const unlimited = math.MaxInt32 * time.Millisecond

// millisWithin is millis for a setting of which the client library takes a narrower range than Apache Kafka's clients.
func (s *settings) millisWithin(key string, without, least, most time.Duration) time.Duration {
	return s.clamp(key, s.long(key, without.Milliseconds(), 0), least, most)
}

func (s *settings) clamp(key string, ms int64, least, most time.Duration) time.Duration {
	nearest := min(max(ms, least.Milliseconds()), most.Milliseconds())
	if nearest != ms {
		s.clamped = append(s.clamped, fmt.Sprintf("%s=%d", key, nearest))
	}
	return time.Duration(nearest) * time.Millisecond
}

// word is one of a few words.
func (s *settings) word(key, without string, words ...string) string {
	text, ok := s.get(key)
	if !ok {
		return without
	}
	if !slices.Contains(words, text) {
		s.refuse(key, text, "String must be one of: "+strings.Join(words, ", "))
	}
	return text
}

func (s *settings) bool(key string, without bool) bool {
	text, ok := s.get(key)
	if !ok {
		return without
	}
	v, err := strconv.ParseBool(strings.ToLower(text))
	if err != nil {
		s.refuse(key, text, "Expected value to be either true or false")
	}
	return v
}

// classes are the short names of a list of Java classes, all of which must be among those that we have an equivalent of.
func (s *settings) classes(key string, without []string, have ...string) []string {
	text, ok := s.get(key)
	if !ok || text == "" {
		return without
	}
	var out []string
	for _, class := range strings.Split(text, ",") {
		name, err := Class(strings.TrimSpace(class), have...)
		if err != nil && s.err == nil {
			s.err = err
		}
		out = append(out, name)
	}
	return out
}

// Class is the short name of a Java class that we have an equivalent of.
func Class(class string, have ...string) (string, error) {
	short := class[strings.LastIndexByte(class, '.')+1:]
	if slices.Contains(have, short) && (class == short || strings.HasPrefix(class, "org.apache.kafka.")) {
		return short, nil
	}
	hint := "no Java class can be loaded here"
	if len(have) > 0 {
		hint += "; there are: " + strings.Join(have, ", ")
	}
	return "", &cli.Failure{Text: "Class " + class + " could not be found.", Hint: hint, Code: 1}
}

// Settings that every client has, and that Open looks at or that need no word.
// The last line is in every file that weir user settings writes.
var common = []string{
	"bootstrap.servers", "client.id", "request.timeout.ms", "default.api.timeout.ms",
	"socket.connection.setup.timeout.ms", "acks", "enable.idempotence",
}

// idle names the settings that nobody has read: they have no effect.
func (s *settings) idle() []string {
	var out []string
	for key := range s.props {
		prefix, _, _ := strings.Cut(key, ".")
		if !slices.Contains(s.known, key) && !slices.Contains(common, key) && !slices.Contains([]string{"ssl", "sasl", "security"}, prefix) {
			out = append(out, key)
		}
	}
	slices.Sort(out)
	return out
}

// hint says which settings have no effect, or another value.
func (s *settings) hint(e Command) {
	if s.clamped != nil {
		e.Hint("the nearest possible values are used: %s", strings.Join(s.clamped, ", "))
	}
	known := clientKeys()
	s.props.HintUnknown(e)
	idle := slices.DeleteFunc(s.idle(), func(key string) bool { return !slices.Contains(known, key) || key == "config.providers" })
	if len(idle) > 0 {
		e.Hint("without effect here: %s", strings.Join(idle, ", "))
	}
}
