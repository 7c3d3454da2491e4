package config

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"weir/internal/common/base/textfile"
)

var (
	// commentStart is a # after white space, or one that words follow. One inside a word may be a part of a name.
	commentStart = regexp.MustCompile(`(^|[\s\p{Zs}])#|#(\s|[^\x00-\x7f])`)
	// variable leaves out references to config providers, which have a colon, and groups of regular expressions, such as $1.
	variable = regexp.MustCompile(`^\$([A-Za-z_(]|\{[^:}]*(\}|:-))`)
	// secondSetting is a further key=value whose key has dots, or is a common one of zookeeper.properties.
	secondSetting = regexp.MustCompile(`[\s\p{Zs}]([a-z]+(\.[a-z0-9_-]+)+|dataDir|clientPort\w*|tickTime) ?=`)
)

// Pasted describes what in a value is taken literally although its author probably meant something else, such as
// `a "#", but a comment needs a line of its own`. It returns "" if there is nothing. The result does not quote the value, but it
// tells something about it, so callers leave secrets out.
func Pasted(value string) string {
	value = Trim(value)
	if commentStart.MatchString(value) {
		return `a "#", but a comment needs a line of its own`
	}
	if secondSetting.MatchString(value) {
		return "a second setting, but each setting needs a line of its own"
	}
	if found := findLookalike(value); found != "" {
		return found
	}
	for _, item := range append(splitList(value), value) {
		switch {
		case len(item) > 1 && (item[0] == '"' || item[0] == '\'') && item[len(item)-1] == item[0]:
			return fmt.Sprintf("quotes (%c), which a properties file does not remove", item[0])
		case strings.HasPrefix(item, "~"):
			return `a leading "~", which is not replaced by a home directory`
		case variable.MatchString(item):
			return `a leading "$", but variables are not replaced`
		}
	}
	return ""
}

func findLookalike(text string) string {
	if found := textfile.Lookalike(text); found != "" {
		return found
	}
	for _, r := range strings.Join(splitList(text), ",") {
		// A backslash in a Windows path makes control characters, as in C:\temp.
		if unicode.In(r, unicode.Cf) || r < ' ' {
			return fmt.Sprintf("an invisible character (%U)", r)
		}
	}
	return ""
}

// pasted is Pasted for a value that was written as it is, and is no secret.
func (s setting) pasted() string {
	if s.derived || s.shown() == hidden {
		return ""
	}
	if s.source != nil {
		return Pasted(s.source.written)
	}
	return Pasted(s.value)
}

// checkOne checks a setting, and warns of pasted text unless something else was said about it.
func (l *loader) checkOne(s setting) error {
	said := len(l.warnings) + len(l.harmless)
	err := l.check(s)
	if err == nil && said == len(l.warnings)+len(l.harmless) {
		if found := s.pasted(); found != "" {
			l.warn(s, "%s=%s is taken literally: it has %s", s.key, s.shown(), found)
		}
	}
	return err
}

// warnOfLookalikeKey reports whether a line would set a known key if it were typed in ASCII. It does not show the line, which may
// hold a secret after a full-width equals sign.
func (l *loader) warnOfLookalikeKey(s setting) bool {
	found := textfile.Lookalike(s.key)
	if found == "" {
		return false
	}
	key, _ := cutProperty(strings.TrimSpace(textfile.Plain(s.key)))
	if _, _, known := settingKey(key); !known && key != keyConnect && !isAuthorizerKey(key) {
		return false
	}
	l.ignore(setting{key: key, file: s.file, line: s.line}, "this line does not set %s, and is ignored: it has %s", key, found)
	return true
}
