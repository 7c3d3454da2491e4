package dumplog

import (
	"strings"
	"unicode/utf8"
)

// text reads UTF-8 as Java does: each broken character, not each of its bytes, becomes one U+FFFD.
func text(b []byte) string {
	if utf8.Valid(b) {
		return string(b)
	}
	var out strings.Builder
	for len(b) > 0 {
		r, n := utf8.DecodeRune(b)
		if r == utf8.RuneError && n == 1 {
			n = broken(b)
		}
		out.WriteRune(r)
		b = b[n:]
	}
	return out.String()
}

// broken is how many bytes at the front of b belong to one broken character.
func broken(b []byte) int {
	want, low, high := 1, byte(0x80), byte(0xbf)
	switch lead := b[0]; {
	case lead >= 0xc2 && lead <= 0xdf:
		want = 2
	case lead == 0xe0:
		want, low = 3, 0xa0
	case lead > 0xe0 && lead <= 0xef:
		want = 3
	case lead == 0xf0:
		want, low = 4, 0x90
	case lead > 0xf0 && lead <= 0xf3:
		want = 4
	case lead == 0xf4:
		want, high = 4, 0x8f
	}
	n := 1
	for n < want && n < len(b) && b[n] >= low && b[n] <= high {
		n++
		low, high = 0x80, 0xbf
	}
	return n
}
