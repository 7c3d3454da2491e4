package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/clock"
)

func parseLines(t *testing.T, pattern string) *parsed {
	t.Helper()
	s, err := Parse(schema.Source{Text: fmt.Sprintf(`{"items":{"pattern":%q}}`, pattern)})
	if err != nil {
		t.Fatal(err)
	}
	return s.(*parsed)
}

func repeatLine(t *testing.T, line string, count int) string {
	quoted, err := json.Marshal(line)
	if err != nil {
		t.Fatal(err)
	}
	return "[" + strings.Repeat(string(quoted)+",", count-1) + string(quoted) + "]"
}

func TestEveryPatternOfJavaScriptIsChecked(t *testing.T) {
	for _, c := range []struct{ pattern, match, mismatch string }{
		{`^[^<>]{1,1000}$`, "The parcel was left with the neighbour.", "<b>"},
		{`^.{1,500}$`, strings.Repeat("x", 80), strings.Repeat("x", 501)},
		{`^[a-z0-9]{1,1024}$`, "abc", "<script>"},
		{`^[a-z0-9]{1,1024}$`, strings.Repeat("a", 1024), strings.Repeat("a", 1025)},
		{`^([a-z0-9-]{1,63}\.){1,126}[a-z]{2,63}$`, "example.com", "example.c"},
		{`^(?!test)[a-z]+$`, "abc", "tester"},
		{`^(?!test)[a-z]+$`, "abc", "abc\n"},
		{`^(?=.*[(\d])(?!(a|[)])b)\w{0,3}$`, "a1", "ab1"},
		{`^((?!-)[a-z-]+(?<!-)\.?)+$`, "a-b.c", "a-.c"},
		{`^(a|b)\1$`, "aa", "ab"},
		{`^(?<x>a|b)\k<x>$`, "bb", "ba"},
		{`^(?!_)[\w\_\-]+\@$`, "a_-@", "_a@"},
		{`^(?!a)\u{1000}\p{L}$`, "\u1000é", "\u10001"},
		{`^[^]a$`, "\na", "a"},
		{`^(?!test)([a-z]+ ?)*$`, "a b", strings.Repeat("a", 60) + "!"}, // backtracking would never end
	} {
		s := parseLines(t, c.pattern)
		if err := s.CheckDecidable(); err != nil {
			t.Error(err)
		}
		if err := validate(s, repeatLine(t, c.match, 1000)); err != nil {
			t.Errorf("%s refuses %.20q: %v", c.pattern, c.match, err)
		}
		err := validate(s, repeatLine(t, c.mismatch, 1))
		if err == nil || !strings.Contains(err.Error(), "does not match") {
			t.Errorf("%s gives %v for %.20q", c.pattern, err, c.mismatch)
		}
	}
}

func TestManyPatternPropertiesRefuseNothing(t *testing.T) {
	s := mustParse(t, `{patternProperties:{`+repeat(1000, `"^x@$":false`)+`}}`)
	if err := validate(s, `{`+repeat(500, `"@":0`)+`}`); err != nil {
		t.Error(err)
	}
}

func TestCostlyPatternsShareTheirTime(t *testing.T) {
	for pattern, line := range map[string]string{
		`^(?=(a+a?)+b)`: strings.Repeat("a", 100), `a{1000}b`: strings.Repeat("a", 50_000),
	} {
		payload := schema.Payload{Data: []byte(repeatLine(t, line, 1))}
		payload.Overtime = &schema.Overtime{Clock: clock.System{}}
		payload.Overtime.Earn(-len(payload.Data))
		payload.Overtime.Spend(payload.Overtime.Left() - time.Millisecond)
		if err := parseLines(t, pattern).Validate(payload); !errors.Is(err, schema.ErrUndecided) {
			t.Errorf("%s: got %v", pattern, err)
		}
		spent := payload.Overtime.Left()
		payload.Overtime.Earn(-len(payload.Data))
		err := parseLines(t, pattern).Validate(payload)
		if !errors.Is(err, schema.ErrUndecided) || spent >= 0 || payload.Overtime.Left() != spent {
			t.Errorf("%s: the next record got %v, and %v became %v", pattern, err, spent, payload.Overtime.Left())
		}
	}
}

func TestUndecidableSchemasAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		`{items:{pattern:"^\\h+$"}}`:                                   `the pattern "^\\h+$"`,
		`{items:{patternProperties:{"a++":false}}}`:                    `the pattern "a++"`,
		`{` + draft2020 + `$dynamicAnchor:a,items:{$dynamicRef:"#a"}}`: "$dynamicRef",
	} {
		s := mustParse(t, text).(*parsed)
		if err := s.CheckDecidable(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", text, err)
		}
		if err := validate(s, `["a",{"a":1}]`); !errors.Is(err, schema.ErrUndecided) {
			t.Errorf("%s: a record got %v", text, err)
		}
	}
}
