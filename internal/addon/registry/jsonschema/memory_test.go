package jsonschema

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/pace"
)

func joinItems(count int, format string) string {
	items := make([]string, count)
	for i := range items {
		items[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(items, ",")
}

// nestChoices returns a schema in which that many subschemas keep track of an array's items at once.
func nestChoices(depth int) string {
	return `{"$schema":"https://json-schema.org/draft/2020-12/schema","unevaluatedItems":false,"allOf":[` +
		strings.Repeat(`{"anyOf":[`, depth-1) + `{"items":true}` + strings.Repeat(`]}`, depth-1) + `]}`
}

func validateText(t *testing.T, text, data string) error {
	t.Helper()
	s, err := Parse(schema.Source{Text: text})
	if err != nil {
		t.Fatal(err)
	}
	return s.Validate(schema.Payload{Data: []byte(data)})
}

func measureLiveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestEstimateCoversTheMemory(t *testing.T) {
	const count = 60_000
	wide := `"anyOf":[{}` + strings.Repeat(",{}", 250) + "]" // it allows the most steps
	for name, c := range map[string]struct{ text, data string }{
		"short items":    {`{"uniqueItems":true}`, "[" + joinItems(count, "%d") + "]"},
		"short names":    {`{"not":{"enum":[1]}}`, "{" + joinItems(count, `"%x":0`) + "}"},
		"long names":     {`{"not":{"enum":[1]}}`, "{" + joinItems(count/20, `"\n%0500d":0`) + "}"},
		"repeated names": {`{}`, "{" + joinItems(count, `"\n%x":0`) + `,"a":0,"a":0}`},
		"a long string":  {`{"not":{"enum":[1]},"pattern":"^"}`, `"\n` + strings.Repeat("x", 20*count) + `"`},
		"exponents":      {`{"not":{"enum":[1]},` + wide + "}", "[" + joinItems(count/6, "%de390") + "]"},
		"nested choices": {nestChoices(marksPerToken), "[" + joinItems(count, "%d") + "]"},
	} {
		s, err := Parse(schema.Source{Text: c.text})
		if err != nil {
			t.Fatal(err)
		}
		data := []byte(c.data)
		before, most, pauses := measureLiveBytes(), 0, 0
		pacer := &pace.Pacer{Pause: func() {
			pauses++
			if pauses < 8 || pauses%8 == 0 {
				most = max(most, measureLiveBytes()-before)
			}
		}}
		err = s.Validate(schema.Payload{Data: data, Pacer: pacer})
		t.Logf("%s: %d of %d bytes", name, most, EstimateMemory(data))
		if err != nil || most < len(data) || most > EstimateMemory(data) {
			t.Errorf("%s: %d bytes were held, and the estimate is %d; %v", name, most, EstimateMemory(data), err)
		}
	}
}

func TestLongCanonicalTextsKeepTheirVerdicts(t *testing.T) {
	long := "[" + joinItems(20_000, "%d") + "]"
	respelled, other := strings.Replace(long, ",7,", ",7.0,", 1), strings.Replace(long, ",7,", ",8,", 1)
	for name, c := range map[string]struct {
		text, data string
		isValid    bool
	}{
		"equal items":     {`{"uniqueItems":true}`, "[" + long + "," + respelled + "]", false},
		"different items": {`{"uniqueItems":true}`, "[" + long + "," + other + "]", true},
		"listed":          {`{"const":` + long + "}", respelled, true},
		"not listed":      {`{"const":` + long + "}", other, false},
	} {
		err := validateText(t, c.text, c.data)
		if (err == nil) != c.isValid || errors.Is(err, schema.ErrLimit) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyDeepChoicesOverManyItemsExceedTheMarks(t *testing.T) {
	for items, want := range map[int]error{1000: nil, 50_000: schema.ErrLimit} {
		err := validateText(t, nestChoices(2*marksPerToken), "["+joinItems(items, "%d")+"]")
		if !errors.Is(err, want) {
			t.Errorf("%d items: got %v, want %v", items, err, want)
		}
	}
}
