package config

import "strings"

// Redact returns a dynamic config as a log may show it. The value of an unknown key is hidden, and so is a name that may be
// a piece of a secret, as when a tool has split a password at a comma.
func Redact(scope Scope, key, value string) (shownKey, shownValue string) {
	k, known := Lookup(scope, key)
	if scope == ScopeBroker {
		k, _, known = BaseKey(key)
	}
	switch {
	case !known && !dottedName.MatchString(key):
		return hidden, hidden
	case !known, k.Sensitive, secretIn(value) != "", strings.Contains(value, "://") && holdsCredentials(value):
		return key, hidden
	}
	return key, value
}
