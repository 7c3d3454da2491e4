package decode

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"slices"
)

// IsShownBy reports whether JSON shows the value unedited.
func (v Value) IsShownBy(shown []byte) bool {
	return v.Err == nil && isSameJSON(shown, v.appendShown(nil))
}

// RestoreNumbers returns an edited copy of the value's JSON with the digits that a tool such as jq has rounded away.
// It fails for a rounded number that has moved, since its digits would be a guess.
func (v Value) RestoreNumbers(shown []byte) ([]byte, error) {
	if v.Err != nil {
		return shown, nil
	}
	originals := map[jsontext.Pointer]string{}
	lost := map[float64][]string{} // the numbers that do not survive as a float
	for _, n := range listNumbers(v.appendShown(nil)) {
		originals[n.path] = n.text
		if rounded := roundToFloat(n.text); parseDecimal(n.text) != formatFloat(rounded, shortest) {
			lost[rounded] = append(lost[rounded], n.text)
		}
	}
	numbers, counts := listNumbers(shown), map[float64]int{}
	for _, n := range numbers {
		counts[roundToFloat(n.text)]++
	}
	var restored []byte
	copied := 0
	for _, n := range numbers {
		original, wasThere := originals[n.path]
		isKept := wasThere && isSameNumber(n.text, original)
		rounded := roundToFloat(n.text)
		sources := lost[rounded]
		isRounded := len(sources) > 0 && isRounding(n.text, rounded) && !slices.Contains(sources, n.text)
		mayHaveShifted := counts[rounded] < len(sources) // into the place of a removed number that rounds alike
		if isRounded && (!isKept || mayHaveShifted) {
			return nil, fmt.Errorf("%.40s at %.80s looks like %.40s, rounded by a tool", n.text, n.path, sources[0])
		}
		if isKept {
			restored = append(append(restored, shown[copied:n.end-len(n.text)]...), original...)
			copied = n.end
		}
	}
	return append(restored, shown[copied:]...), nil
}

type placedNumber struct {
	text string
	path jsontext.Pointer
	end  int // in the JSON
}

// listNumbers stops at invalid JSON, which the encoders report.
func listNumbers(text []byte) (numbers []placedNumber) {
	d := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		token, err := d.ReadToken()
		if err != nil {
			return numbers
		}
		if token.Kind() == '0' {
			numbers = append(numbers, placedNumber{token.String(), d.StackPointer(), int(d.InputOffset())})
		}
	}
}
