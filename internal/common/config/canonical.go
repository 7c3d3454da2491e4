package config

import "strings"

// Trim removes the white space that validation ignores around a value. Stored values keep it.
func Trim(raw string) string { return strings.TrimFunc(raw, func(r rune) bool { return r <= ' ' }) }

// IsTrue reports whether validation reads raw as the boolean true.
func IsTrue(raw string) bool {
	v, f := (&Key{Type: TypeBoolean}).parseType(raw)
	return f == nil && v.b
}
