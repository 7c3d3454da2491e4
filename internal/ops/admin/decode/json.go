package decode

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"weir/internal/common/base/jsonappend"
	"weir/internal/common/base/textfile"
)

const (
	maxBytes = 16 << 20 // of a key or value that is decoded, and of what a schema makes of it
	// A schema may expand data by this factor, beyond an allowance for the names of its fields.
	maxExpansion    = 100
	outputAllowance = 256 << 10
	maxDepth        = 100
	maxDecimalBytes = 1000
	maxDecimalScale = 1000
)

var (
	errTooLarge = fmt.Errorf("it has more than the %d MiB that are decoded", maxBytes>>20)
	errTooDeep  = fmt.Errorf("it is nested more than %d levels deep", maxDepth)
)

// output is JSON that a schema makes of a payload.
type output struct {
	json  []byte
	limit int
}

func newOutput(payload []byte) output {
	return output{limit: min(maxBytes, outputAllowance+maxExpansion*len(payload))}
}

// check is called for every value. Each adds to the output, so this bounds time as well.
func (o *output) check(depth int) error {
	switch {
	case depth > maxDepth:
		return errTooDeep
	case len(o.json) > o.limit:
		return fmt.Errorf("it expands to more than %d bytes", o.limit)
	}
	return nil
}

func startsLikeJSON(data []byte) bool {
	data = bytes.TrimLeft(bytes.TrimPrefix(data, []byte(textfile.BOM)), " \t\r\n")
	return len(data) > 0 && (data[0] == '{' || data[0] == '[' || data[0] == '"')
}

// normalizeJSON removes spaces and writes strings as AppendString does. Numbers, the order of members and duplicates stay.
func normalizeJSON(data []byte) ([]byte, error) {
	if len(data) > maxBytes {
		return nil, errTooLarge
	}
	if data = bytes.TrimPrefix(data, []byte(textfile.BOM)); !json.Valid(data) {
		return nil, fmt.Errorf("it is not JSON: %w", json.Unmarshal(data, new(json.RawMessage)))
	}
	out := make([]byte, 0, len(data))
	inString := false
	for i := 0; i < len(data); {
		c, size := data[i], 1
		switch {
		case c == '\\':
			out, size = appendUnescaped(out, data[i:])
		case c > '~':
			var r rune
			r, size = utf8.DecodeRune(data[i:])
			out = appendDecoded(out, r, size, c)
		case c > ' ' || inString:
			out, inString = append(out, c), inString != (c == '"')
		}
		i += size
	}
	return out, nil
}

// appendUnescaped appends the character of the valid escape that data begins with, and returns the escape's length.
func appendUnescaped(dst, data []byte) ([]byte, int) {
	if data[1] != 'u' {
		return appendRune(dst, rune("\"\\/\b\f\n\r\t"[strings.IndexByte(`"\/bfnrt`, data[1])])), 2
	}
	unit := func(digits []byte) rune {
		n, _ := strconv.ParseUint(string(digits[:4]), 16, 16) // json.Valid has checked them
		return rune(n)
	}
	r := unit(data[2:])
	if utf16.IsSurrogate(r) && bytes.HasPrefix(data[6:], []byte(`\u`)) {
		if pair := utf16.DecodeRune(r, unit(data[8:])); pair != unicode.ReplacementChar {
			return appendRune(dst, pair), 12
		}
	}
	return appendRune(dst, r), 6
}

// AppendString appends s as a JSON string in which only quotes, backslashes and control characters are escaped. A byte that
// is not UTF-8 becomes the four characters \xNN.
func AppendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		dst = appendDecoded(dst, r, size, s[i])
		i += size
	}
	return append(dst, '"')
}

func appendDecoded(dst []byte, r rune, size int, first byte) []byte {
	if r == utf8.RuneError && size == 1 {
		return fmt.Appendf(dst, `\\x%02x`, first)
	}
	return appendRune(dst, r)
}

func appendRune(dst []byte, r rune) []byte {
	switch {
	case r == '"', r == '\\':
		return append(dst, '\\', byte(r))
	case r == '\t', r == '\n', r == '\r':
		return append(dst, '\\', "tn__r"[r-'\t'])
	case unicode.IsControl(r), utf16.IsSurrogate(r), r == '\u2028', r == '\u2029':
		return fmt.Appendf(dst, `\u%04x`, r)
	}
	return utf8.AppendRune(dst, r)
}

func appendName(dst []byte, name string) []byte {
	return append(AppendString(jsonappend.Comma(dst), name), ':')
}

func appendFloat(dst []byte, v float64, bits int) []byte {
	switch size := math.Abs(v); {
	case math.IsNaN(v):
		return append(dst, `"NaN"`...)
	case math.IsInf(v, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(v, -1):
		return append(dst, `"-Infinity"`...)
	case size != 0 && (size < 1e-6 || size >= 1e21):
		return strconv.AppendFloat(dst, v, 'e', -1, bits)
	}
	return strconv.AppendFloat(dst, v, 'f', -1, bits)
}

// appendDecimal appends a big-endian two's complement integer, divided by 10^scale, with all its digits.
func appendDecimal(dst, unscaled []byte, scale int) ([]byte, error) {
	if len(unscaled) > maxDecimalBytes || scale > maxDecimalScale || scale < -maxDecimalScale {
		return dst, fmt.Errorf("a decimal has more than %d bytes or a scale beyond %d", maxDecimalBytes, maxDecimalScale)
	}
	n := new(big.Int).SetBytes(unscaled)
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))), n)
		dst = append(dst, '-')
	}
	digits := n.String()
	switch {
	case scale > 0:
		digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
		digits = digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
	case n.Sign() != 0:
		digits += strings.Repeat("0", -scale)
	}
	return append(dst, digits...), nil
}
