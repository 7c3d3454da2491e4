package filter

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
)

// decimal is sign × 0.digits × 10^exponent. Unlike a float it keeps every digit, and unlike a big.Rat it costs nothing for 1e999999.
type decimal struct {
	sign     int
	digits   []byte // without leading and trailing zeros
	exponent int64
}

func parseDecimal(text []byte) (d decimal, ok bool) {
	if d.sign = 1; len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		if text[0] == '-' {
			d.sign = -1
		}
		text = text[1:]
	}
	if i := bytes.IndexAny(text, "eE"); i >= 0 {
		var err error
		if d.exponent, err = strconv.ParseInt(string(text[i+1:]), 10, 32); err != nil {
			return decimal{}, false
		}
		text = text[:i]
	}
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	isOther := func(c byte) bool { return c < '0' || c > '9' }
	if len(whole)+len(fraction) == 0 || slices.ContainsFunc(whole, isOther) || slices.ContainsFunc(fraction, isOther) {
		return decimal{}, false
	}
	significant := bytes.TrimLeft(slices.Concat(whole, fraction), "0")
	if len(significant) == 0 {
		return decimal{}, true
	}
	d.digits, d.exponent = bytes.TrimRight(significant, "0"), d.exponent+int64(len(significant)-len(fraction))
	return d, true
}

func (d decimal) compare(other decimal) int {
	if d.sign != other.sign {
		return cmp.Compare(d.sign, other.sign)
	}
	return d.sign * cmp.Or(cmp.Compare(d.exponent, other.exponent), bytes.Compare(d.digits, other.digits))
}
