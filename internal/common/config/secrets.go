package config

import (
	"regexp"
	"strings"
)

const hidden = "[hidden]"

// maxKeyBytes is far above the length of any real key.
const maxKeyBytes = 1000

// source records that config providers supplied parts of a value. Messages do not show these parts.
type source struct {
	written  string
	provided []string
}

// shown returns the value for a message. Only that of a known key which is no password is safe to show.
func (s setting) shown() string {
	k, _, known := settingKey(s.key)
	_, retired := zooKeeperKeys()[s.key]
	safe := known && !k.Sensitive || isAuthorizerKey(s.key) || retired && !strings.HasSuffix(s.key, "password")
	switch {
	case !safe || secretIn(s.value) != "" || s.key == KeyStoreURL && holdsCredentials(s.value):
		return hidden
	case s.source != nil:
		return s.source.written
	}
	return s.value
}

// redact removes what providers supplied from a message that may quote the value or its list items.
func (s setting) redact(message string) string {
	const shortest = 4 // shorter texts are no secrets, and would match all over the message
	if s.source == nil {
		return message
	}
	for _, provided := range s.source.provided {
		for _, item := range splitList(provided) {
			if len(item) >= shortest {
				message = strings.NewReplacer(item, hidden, strings.ToUpper(item), hidden, oneLine(item), hidden).Replace(message)
			}
		}
	}
	return message
}

func (s setting) refuse(reason string) *Error {
	// In a value that is refused, every # is suspect.
	suspect := s
	if suspect.value = strings.Replace(s.value, "#", " #", 1); suspect.pasted() != "" {
		reason = strings.TrimSuffix(reason, ".") + "; the value has " + suspect.pasted()
	}
	return &Error{File: s.file, Line: s.line, Key: s.key, Value: s.shown(), Reason: s.redact(reason)}
}

// secretIn returns a password key that the text assigns to, or "".
func secretIn(text string) string {
	for _, k := range Keys(ScopeBroker) {
		if !k.Sensitive {
			continue
		}
		if _, rest, ok := strings.Cut(text, k.Name); ok && strings.IndexAny(rest, "=: \t") == 0 {
			return k.Name
		}
	}
	for _, name := range []string{"aws.secret.access.key", "aws.session.token"} {
		if _, rest, ok := strings.Cut(text, name); ok && strings.IndexAny(rest, "=: \t") == 0 {
			return name
		}
	}
	return ""
}

// checkJoinedSecret refuses a value that has swallowed the line of a password, because clients could read it.
func checkJoinedSecret(s setting) error {
	if k, _, known := settingKey(s.key); known && !k.Sensitive || isAuthorizerKey(s.key) {
		if name := secretIn(s.value); name != "" {
			return s.refuse("the value contains the setting " + name + "; look for a stray backslash or a missing line end")
		}
	}
	return nil
}

var (
	dottedName = regexp.MustCompile(`^[\w-]+(\.[\w-]+)+$`)
	secretWord = regexp.MustCompile(`(?i)pass(word|phrase)|secret|jaas|keystore\.key|store\.certificate|otlp\.headers|session\.token`)
)

// isFragment reports whether a setting's key may be a piece of a secret: a line of a PEM key or JAAS entry whose
// backslash is missing, a password on a line of its own, or one that lacks the equals sign before it.
func isFragment(s setting, afterSecret bool) bool {
	_, _, known := settingKey(s.key)
	_, removed := removedKeys()[s.key]
	_, retired := zooKeeperKeys()[s.key]
	if known || removed || retired || isAuthorizerKey(s.key) {
		return false
	}
	if len(s.key) > maxKeyBytes {
		return true
	}
	nearSecret := afterSecret || secretWord.MatchString(s.key)
	if strings.Trim(s.value, "= ") == "" {
		return nearSecret || !dottedName.MatchString(s.key)
	}
	return nearSecret && !dottedName.MatchString(s.key)
}
