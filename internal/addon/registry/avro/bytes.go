package avro

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math"
	"math/big"
	"strings"
)

// parseBytes reads a bytes or a fixed in the spelling that applies at its place, and notes if two apply.
func (e *encoder) parseBytes(t *Type, n node) (data []byte, ok bool) {
	standard, isStandard := parseCodePoints(t, n)
	if e.inDefault {
		return standard, isStandard
	}
	isStandard = isStandard && (t.Logical != "decimal" || fitsPrecision(standard, t.precision))
	if e.inWrapper && n.isString() {
		return standard, isStandard
	}
	plain, isPlain := parsePlainBytes(t, n)
	switch {
	case !isPlain:
		return standard, isStandard && e.takesWrappers
	case !isStandard || bytes.Equal(plain, standard):
	case t.Logical == "decimal": // weir consume prints a number, so the quotes may mean Avro's encoding
		e.doubt = fmt.Errorf("%s may be a decimal's digits or, as in Avro's JSON encoding, its bytes; "+
			"write the number without quotes", n)
	case e.takesWrappers:
		e.doubt = fmt.Errorf("%s may be %s or, as the union wrappers suggest, bytes in Avro's JSON encoding; "+
			"write the value without wrappers, and its bytes in base64", n, describeValues(t, false))
	}
	return plain, true
}

func hasSize(t *Type, data []byte) bool { return t.Kind == Bytes || len(data) == t.Size }

// parseCodePoints reads Avro's own spelling, which has one character for each byte.
func parseCodePoints(t *Type, n node) ([]byte, bool) {
	data := make([]byte, 0, len(n.text))
	for _, r := range n.text {
		if r > math.MaxUint8 {
			return nil, false
		}
		data = append(data, byte(r))
	}
	return data, n.isString() && hasSize(t, data)
}

// parsePlainBytes reads what weir consume prints.
func parsePlainBytes(t *Type, n node) (data []byte, ok bool) {
	var err error
	switch t.Logical {
	case "decimal":
		data, ok = parseDecimal(cmp.Or(n.text, n.raw), t)
	case "duration":
		data, ok = parseDuration(n.text)
	case "uuid":
		data, err = hex.DecodeString(strings.ReplaceAll(n.text, "-", ""))
		ok = err == nil
	default:
		data, err = base64.StdEncoding.Strict().DecodeString(n.text)
		ok = err == nil && n.isString()
	}
	return data, ok && hasSize(t, data)
}

// fitsPrecision takes an integer in big-endian two's complement.
func fitsPrecision(data []byte, precision int) bool {
	if len(data) == 0 || len(data) > maxDigits {
		return false
	}
	size := new(big.Int).SetBytes(data)
	if data[0] >= 0x80 {
		size.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(data))), size)
	}
	return len(size.String()) <= precision
}
