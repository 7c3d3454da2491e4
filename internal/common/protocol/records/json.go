package records

import (
	"encoding/base64"
	"fmt"
	"math"
	"strconv"
	"strings"

	"weir/internal/common/base/jsonappend"
)

// TypeName is what Kafka's tools call the type of a metadata record: REGISTER_BROKER_RECORD.
func TypeName(m Metadata) string {
	_, name, _ := strings.Cut(fmt.Sprintf("%T", m), ".")
	var b strings.Builder
	for i, r := range name {
		if i > 0 && r >= 'A' && r <= 'Z' {
			b.WriteByte('_')
		}
		b.WriteRune(r)
	}
	return strings.ToUpper(b.String())
}

// jsonKey begins a field of an object.
func jsonKey(dst []byte, name string) []byte {
	dst = append(jsonappend.Comma(dst), '"')
	return append(append(dst, name...), '"', ':')
}

func jsonInt(dst []byte, v int64) []byte { return strconv.AppendInt(dst, v, 10) }

func jsonBool(dst []byte, v bool) []byte { return strconv.AppendBool(dst, v) }

// jsonString quotes as Kafka's JSON library does: only what has to be escaped is, with upper-case digits.
func jsonString(dst []byte, s string) []byte {
	const digits = "0123456789ABCDEF"
	dst = append(dst, '"')
	for _, c := range []byte(strings.ToValidUTF8(s, "\uFFFD")) {
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c >= ' ':
			dst = append(dst, c)
		case strings.IndexByte("\b\t\n\f\r", c) >= 0:
			dst = append(dst, '\\', "btn_fr"[c-'\b'])
		default:
			dst = append(dst, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		}
	}
	return append(dst, '"')
}

func jsonBytes(dst, b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), b), '"')
}

func jsonNullableBytes(dst, b []byte) []byte {
	if b == nil {
		return append(dst, "null"...)
	}
	return jsonBytes(dst, b)
}

// FloatText is a number as Kafka's tools write it.
func FloatText(v float64) string { return strings.Trim(string(jsonFloat64(nil, v)), `"`) }

// jsonFloat64 writes a number as Java does: at least one digit behind the point, and a power of ten below 1/1000 and from ten
// millions on.
func jsonFloat64(dst []byte, v float64) []byte {
	switch size := math.Abs(v); {
	case math.IsNaN(v):
		return append(dst, `"NaN"`...)
	case math.IsInf(v, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(v, -1):
		return append(dst, `"-Infinity"`...)
	case size != 0 && (size < 1e-3 || size >= 1e7):
		mantissa, power, _ := strings.Cut(strconv.FormatFloat(v, 'e', -1, 64), "e")
		if !strings.Contains(mantissa, ".") {
			mantissa += ".0"
		}
		sign := strings.TrimSuffix(power[:1], "+")
		return append(dst, mantissa+"E"+sign+strings.TrimLeft(power[1:], "0")...)
	}
	text := strconv.FormatFloat(v, 'f', -1, 64)
	if !strings.Contains(text, ".") {
		text += ".0"
	}
	return append(dst, text...)
}
