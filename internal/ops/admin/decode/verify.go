package decode

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrEdited means that JSON says something else than the bytes beside it.
var ErrEdited = errors.New("it was edited")

// Shown is what AppendJSON has printed of a key or value. The format is "" for plain text or JSON.
type Shown struct {
	JSON   []byte
	Format Format
}

// VerifyKey is VerifyValue for the record's key.
func (d *Decoder) VerifyKey(ctx context.Context, r *kgo.Record, shown Shown) error {
	return d.verify(r.Key, shown, func(d *Decoder) Value {
		return d.Decode(ctx, &kgo.Record{Topic: r.Topic, Key: r.Key, Headers: r.Headers}).Key
	})
}

// VerifyValue returns nil if the JSON still shows the record's value, and ErrEdited if not. With another error, the
// value could not be decoded again. Tools such as jq may have reordered members and respelled or rounded numbers.
func (d *Decoder) VerifyValue(ctx context.Context, r *kgo.Record, shown Shown) error {
	return d.verify(r.Value, shown, func(d *Decoder) Value {
		if _, isInternal := internalTypes(r.Topic); isInternal { // the key says what the value is
			return d.Decode(ctx, r).Value
		}
		return d.Decode(ctx, &kgo.Record{Value: r.Value, Headers: r.Headers}).Value
	})
}

func (d *Decoder) verify(data []byte, shown Shown, decode func(*Decoder) Value) error {
	var v Value
	switch format := shown.Format; format {
	case "", Text, JSON:
		if isSameJSON(shown.JSON, AppendString(nil, string(data))) {
			return nil
		}
		v = decode(d.WithFormats(JSON, JSON))
		if v.Err != nil {
			return ErrEdited
		}
	case Binary, Int16, Int32, Int64, Float32, Float64:
		v = decode(d.WithFormats(format, format))
	case JSONSchema: // the payload needs no schema
		if f, isFramed := parseFrame(data, nil); isFramed {
			data = f.payload
		}
		v.Format = JSONSchema
		v.Text, v.Err = normalizeJSON(data)
	default:
		v = decode(d)
		if v.Err == nil && v.Format != format {
			return fmt.Errorf("its bytes are not known to be %.20s", format)
		}
	}
	if v.Err == nil && !isSameJSON(shown.JSON, v.appendShown(nil)) {
		return ErrEdited
	}
	return v.Err
}

func isSameJSON(shown, original []byte) bool {
	if bytes.Equal(shown, original) {
		return true
	}
	a, errA := parseTree(shown)
	b, errB := parseTree(original)
	return errA == nil && errB == nil && isSameTree(a, b)
}

func parseTree(text []byte) (tree any, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err = d.Decode(&tree)
	return tree, err
}

func isSameTree(shown, original any) bool {
	switch shown := shown.(type) {
	case map[string]any:
		original, ok := original.(map[string]any)
		return ok && maps.EqualFunc(shown, original, isSameTree)
	case []any:
		original, ok := original.([]any)
		return ok && slices.EqualFunc(shown, original, isSameTree)
	case json.Number:
		original, ok := original.(json.Number)
		return ok && isSameNumber(string(shown), string(original))
	}
	return shown == original
}

// isSameNumber accepts the original's digits, and those that a tool prints which has read it as a float. It does not
// compare floats, which would hide an edit of a long number's last digits.
func isSameNumber(shown, original string) bool {
	return parseDecimal(shown) == parseDecimal(original) || isRounding(shown, roundToFloat(original))
}

// The precisions with which tools print floats.
const shortest, seventeenDigits = -1, 16

func isRounding(shown string, rounded float64) bool {
	value := parseDecimal(shown)
	return value == formatFloat(rounded, shortest) || value == formatFloat(rounded, seventeenDigits)
}

func roundToFloat(number string) float64 {
	rounded, _ := strconv.ParseFloat(number, 64) // it is infinite if out of range
	return max(-math.MaxFloat64, min(rounded, math.MaxFloat64))
}

func formatFloat(f float64, precision int) decimal {
	return parseDecimal(strconv.FormatFloat(f, 'e', precision, 64))
}

// decimal is digits times ten to the exponent, in a form that is the same for equal numbers.
type decimal struct {
	isNegative bool
	digits     string
	exponent   int64
}

func parseDecimal(number string) decimal {
	number, isNegative := strings.CutPrefix(strings.ToLower(number), "-")
	mantissa, power, _ := strings.Cut(number, "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exponent, _ := strconv.ParseInt(power, 10, 32) // 0 for none, and the limit if it is out of range
	digits := strings.TrimRight(whole+fraction, "0")
	if digits == "" {
		return decimal{}
	}
	return decimal{isNegative, strings.TrimLeft(digits, "0"), exponent + int64(len(whole)-len(digits))}
}
