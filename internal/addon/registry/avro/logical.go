package avro

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/datetime"
	"weir/internal/common/base/lazy"
)

// setLogical applies the logical type of a definition. The specification has an invalid one ignored.
func (t *Type) setLogical(n node) {
	logical, valid := n.get("logicalType").text, false
	switch logical {
	case "date", "time-millis":
		valid = t.Kind == Int
	case "time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos",
		"local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos":
		valid = t.Kind == Long
	case "uuid":
		valid = t.Kind == String || t.Size == 16
	case "duration":
		valid = t.Size == 12
	case "decimal":
		precision, hasPrecision := parseInteger(n.get("precision").raw)
		scale, hasScale := parseInteger(cmp.Or(strings.TrimPrefix(n.get("scale").raw, "null"), "0"))
		fits := t.Kind == Bytes || t.Kind == Fixed && float64(precision) <= (8*float64(t.Size)-1)*math.Log10(2)
		if valid = fits && hasPrecision && hasScale && precision >= 1 && precision <= math.MaxInt32 && scale >= 0 && scale <= precision; valid {
			t.precision, t.Scale = int(precision), int(scale)
		}
	}
	if valid {
		t.Logical = logical
	}
}

// setLogicalOfField applies a logical type that was written beside the field's type instead of inside it, a common mistake.
func (t *Type) setLogicalOfField(field, definition node) {
	if i := slices.IndexFunc(t.Branches, func(b *Type) bool { return b.Kind != Null }); i >= 0 {
		t, definition = t.Branches[i], definition.items[i]
	}
	if (t.Kind.isPrimitive() || definition.get("type").text == "fixed") && field.get("logicalType").exists() {
		t.setLogical(node{items: slices.Concat(definition.items, field.items)})
	}
}

// maxDigits bounds the arithmetic on a number.
const maxDigits = 2500

// parseScaled returns a decimal number times 10^scale, if that is an integer of at most precision digits.
func parseScaled(text string, scale, precision int) (*big.Int, bool) {
	mantissa, power, scientific := strings.Cut(strings.ToLower(text), "e")
	mantissa, negative := strings.CutPrefix(mantissa, "-")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exponent, err := strconv.ParseInt(power, 10, 16)
	if scientific && err != nil || whole == "" || strings.Trim(whole+fraction, "0123456789") != "" {
		return nil, false
	}
	digits := strings.TrimRight(whole+fraction, "0")
	zeros := scale + int(exponent) + len(whole) - len(digits)
	if digits = strings.TrimLeft(digits, "0"); digits == "" {
		return new(big.Int), true
	}
	if zeros < 0 || zeros > min(precision, maxDigits)-len(digits) {
		return nil, false
	}
	if negative {
		digits = "-" + digits
	}
	return new(big.Int).SetString(digits+strings.Repeat("0", zeros), 10)
}

// parseInteger also accepts 1.0 and 1e3.
func parseInteger(text string) (int64, bool) {
	if v, err := strconv.ParseInt(text, 10, 64); err == nil {
		return v, true
	}
	if v, ok := parseScaled(text, 0, 19); ok && v.IsInt64() {
		return v.Int64(), true
	}
	return 0, false
}

// parseDecimal returns the unscaled value in big-endian two's complement. It never rounds.
func parseDecimal(text string, t *Type) ([]byte, bool) {
	v, ok := parseScaled(text, t.Scale, t.precision)
	if !ok || t.Size > maxDigits {
		return nil, false
	}
	negative := v.Sign() < 0
	if negative {
		v.Not(v)
	}
	data := v.FillBytes(make([]byte, max(t.Size, v.BitLen()/8+1)))
	if negative {
		for i := range data {
			data[i] = ^data[i]
		}
	}
	return data, true
}

// timeForms has an example for each logical type of a time, without its unit.
var timeForms = map[string]string{
	"date":            `"2026-01-31"`,
	"time":            `"14:00:00"`,
	"timestamp":       `"2026-01-31T14:00:00Z", with a zone`,
	"local-timestamp": `"2026-01-31T14:00:00", without a zone`,
}

func withoutUnit(logical string) string {
	if i := strings.LastIndexByte(logical, '-'); i >= 0 {
		return logical[:i]
	}
	return logical
}

// parseTime converts a text to the units of a logical type. It never rounds, and neither guesses a zone nor drops one.
func parseTime(text, logical string) (int64, bool) {
	kind := withoutUnit(logical)
	switch kind {
	case "date":
		t, err := time.Parse(time.DateOnly, text)
		return t.Unix() / (24 * 60 * 60), err == nil
	case "time":
		text = "1970-01-01T" + text
	}
	t, hasZone, ok := datetime.Parse(text, time.UTC)
	switch {
	case !ok || hasZone != (kind == "timestamp"):
		return 0, false
	case strings.HasSuffix(logical, "-millis"):
		return t.UnixMilli(), time.UnixMilli(t.UnixMilli()).Equal(t)
	case strings.HasSuffix(logical, "-micros"):
		return t.UnixMicro(), time.UnixMicro(t.UnixMicro()).Equal(t)
	}
	return t.UnixNano(), time.Unix(0, t.UnixNano()).Equal(t)
}

var (
	uuidPattern     = lazy.Regexp(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)
	durationPattern = lazy.Regexp(`^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:\.(\d{1,3}))?S)?)?$`)
)

// parseDuration converts ISO 8601 to months, days and milliseconds.
func parseDuration(text string) (data []byte, ok bool) {
	match := durationPattern().FindStringSubmatch(text)
	if match == nil || !strings.ContainsAny(text, "YMDHS") {
		return nil, false
	}
	match[7] = (match[7] + "000")[:3]
	var parts [7]uint64
	for i := range parts {
		var err error
		if parts[i], err = strconv.ParseUint("0"+match[i+1], 10, 32); err != nil {
			return nil, false
		}
	}
	for _, v := range []uint64{12*parts[0] + parts[1], parts[2], ((parts[3]*60+parts[4])*60+parts[5])*1000 + parts[6]} {
		if v > math.MaxUint32 {
			return nil, false
		}
		data = binary.LittleEndian.AppendUint32(data, uint32(v))
	}
	return data, true
}
