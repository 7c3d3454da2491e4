// Package jsonappend has what the encoders share that append JSON to a slice. Each encoder writes its own strings and
// numbers, because they must match the output of different programs.
package jsonappend

// Comma separates an element or member from the one before it. It appends nothing after an opening bracket or brace.
func Comma(dst []byte) []byte {
	if last := len(dst) - 1; last >= 0 && (dst[last] == '{' || dst[last] == '[') {
		return dst
	}
	return append(dst, ',')
}
