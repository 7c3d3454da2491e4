package jsonschema

import (
	"cmp"
	"encoding/json"
	"math/big"
	"strconv"
	"strings"
)

// floatDigits is the length up to which different decimal numbers are different as float64 too.
const floatDigits = 15

// threshold is one of the four keywords that limit a number.
type threshold struct {
	keyword   string
	limit     *big.Rat
	nearest   float64
	short     bool // the limit has at most floatDigits
	sign      int  // of a valid number's distance from the limit
	exclusive bool
}

func (n *node) listBounds() (bounds []threshold) {
	for _, b := range []threshold{
		{keyword: "minimum", limit: n.Minimum, sign: 1},
		{keyword: "maximum", limit: n.Maximum, sign: -1},
		{keyword: "exclusiveMinimum", limit: n.ExclusiveMinimum, sign: 1, exclusive: true},
		{keyword: "exclusiveMaximum", limit: n.ExclusiveMaximum, sign: -1, exclusive: true},
	} {
		if b.limit != nil {
			b.nearest, _ = b.limit.Float64()
			b.short = len(decimal(b.limit)) <= floatDigits
			bounds = append(bounds, b)
		}
	}
	return bounds
}

func isPlainInteger(text string) bool { return !strings.ContainsAny(text, ".eE") }

// parseNumber pays for one exact calculation with the number.
func (b *budget) parseNumber(text string) *big.Rat {
	b.spend(32 + 4*digits(json.Number(text)))
	return rational(json.Number(text))
}

func (b *budget) kindOfNumber(text string) kinds {
	b.spend(len(text) / 8)
	_, places, _ := strings.Cut(text, ".")
	isInteger := strings.Trim(places, "0") == ""
	if strings.ContainsAny(text, "eE") {
		isInteger = b.parseNumber(text).IsInt()
	}
	if isInteger {
		return integer
	}
	return fraction
}

// compareNumber is exact. Rounding keeps the order, so only a tie of long numbers needs the slow arithmetic.
func (b *budget) compareNumber(text string, to threshold) int {
	length := digits(json.Number(text))
	b.spend(1 + length/2 + length*length/256)
	nearest, _ := strconv.ParseFloat(text, 64) // an overflow gives infinity
	if nearest != to.nearest || to.short && length <= floatDigits {
		return cmp.Compare(nearest, to.nearest)
	}
	return b.parseNumber(text).Cmp(to.limit)
}

func (b *budget) isMultiple(text string, of *big.Rat) bool {
	b.spend((of.Num().BitLen() + of.Denom().BitLen()) / 8)
	quotient := b.parseNumber(text)
	return quotient.Quo(quotient, of).IsInt()
}
