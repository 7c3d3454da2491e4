package jsonschema

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/clock"
)

var bareWord = regexp.MustCompile(`"(\\.|[^"\\])*"|-?\d[\w.+-]*|[$A-Za-z]\w*`)

// quote turns the tests' shorthand into JSON by quoting bare words.
func quote(text string) string {
	return bareWord.ReplaceAllStringFunc(text, func(word string) string {
		if strings.Contains(`"-0123456789`, word[:1]) || word == "true" || word == "false" || word == "null" {
			return word
		}
		return `"` + word + `"`
	})
}

// source takes the references as pairs of name and text.
func source(text string, references ...string) schema.Source {
	s := schema.Source{Text: quote(text)}
	for i := 0; i < len(references); i += 2 {
		s.References = append(s.References, schema.Reference{Name: references[i], Text: quote(references[i+1])})
	}
	return s
}

func mustParse(t testing.TB, text string, references ...string) schema.Schema {
	t.Helper()
	s, err := Parse(source(text, references...))
	if err != nil {
		t.Fatalf("%s: %v", clip(text), err)
	}
	return s
}

// repeat joins n copies of text, in which @ is the copy's index and % the next.
func repeat(n int, text string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.ReplaceAll(strings.ReplaceAll(text, "@", fmt.Sprint(i)), "%", fmt.Sprint(i+1))
	}
	return strings.Join(parts, ",")
}

const (
	draft4    = `$schema:"http://json-schema.org/draft-04/schema#",`
	draft2020 = `$schema:"https://json-schema.org/draft/2020-12/schema",`
	closed    = `type:object,additionalProperties:false,`
)

func TestText(t *testing.T) {
	s := mustParse(t, `{ title: "\u003c\u00e9>", maximum: 1.50, items: { $ref: "a.json" } }`, "a.json", `{}`)
	if want := `{"title":"<é>","maximum":1.50,"items":{"$ref":"a.json"}}`; s.Text() != want {
		t.Errorf("Text = %s, want %s", s.Text(), want)
	}
	if want := `{"items":{"$ref":"a.json"},"maximum":1.50,"title":"<é>"}`; s.Normalized() != want {
		t.Errorf("Normalized = %s, want %s", s.Normalized(), want)
	}
}

func TestInvalidSchemas(t *testing.T) {
	for text, want := range map[string]string{
		``:                                    "invalid JSON",
		`{} {}`:                               "invalid JSON",
		`null`:                                "got null",
		`{properties:{a:{type:text}}}`:        "/properties/a/type",
		`{pattern:"("}`:                       "invalid pattern",
		`{$ref:"#/definitions/a"}`:            `"#/definitions/a" not found`,
		`{$ref:"b.json"}`:                     "b.json: not a known",
		`{$ref:"bad.json"}`:                   "bad.json#: at '/multipleOf'",
		`{$id:"urn:a",items:{$ref:"b.json"}}`: "b.json: not a known",
		`{anyOf:[{type:string},{$ref:"#"}]}`:  "endless loop",
	} {
		if _, err := Parse(source(text, "bad.json", `{multipleOf:0}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestNothingIsFetched(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the server got a request") }))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte(`{}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, target := range []string{server.URL, file, "file://" + file} {
		if _, err := Parse(source(fmt.Sprintf(`{$ref:%q}`, target))); !errors.Is(err, errUnresolved) {
			t.Errorf("%s: %v", target, err)
		}
		mustParse(t, fmt.Sprintf(`{$schema:%q}`, target))
	}
}

func TestReferences(t *testing.T) {
	for _, c := range []struct{ id, ref, name string }{
		{"", "a.json", "a.json"},
		{"", "./a.json", "a.json"},
		{"", "../a.json#/allOf/0", "../a.json"},
		{"https://weir.invalid/order.json", "https://weir.invalid/a.json", "a.json"},
		{"urn:order", "a.json", "a.json"},
		{"https://weir.invalid/order.json", "a.json", "a.json"},
		{"https://weir.invalid/order.json", "a.json", "https://weir.invalid/a.json"},
	} {
		text := fmt.Sprintf(`{$id:%q,properties:{enum:{$ref:%q}}}`, c.id, c.ref)
		narrow := mustParse(t, text, "leaf", `{type:integer}`, c.name, `{allOf:[{$ref:leaf}]}`)
		wide := mustParse(t, text, "leaf", `{type:number}`, c.name, `{allOf:[{$ref:leaf}]}`)
		if back, forth := summarize(wide.CheckReads(narrow)), summarize(narrow.CheckReads(wide)); back != "" || forth != "enum TYPE_MISMATCH" {
			t.Errorf("%v: got %q and %q", c, back, forth)
		}
	}
}

func TestEncode(t *testing.T) {
	s := mustParse(t, `{`+closed+`properties:{n:{type:integer},e:{enum:[1,{$ref:a}]},u:{uniqueItems:true},
		p:{pattern:"^\\u00e9"},look:{pattern:"(?=a)"},other:{pattern:"a++"},d:{format:date}}}`, "a", `{}`)
	for value, want := range map[string]string{
		`{ n: 9007199254740993, e: 1.0, p: "é" }`: `{"n":9007199254740993,"e":1.0,"p":"é"}`,
		`{e:{$ref:a}}`:  `{"e":{"$ref":"a"}}`,
		`{n:1.5}`:       "at '/n': got number, want integer",
		`{e:2}`:         "at '/e': value must be one of 1, ",
		`{u:[1,1.0]}`:   "at '/u': two items are equal",
		`{p:e}`:         "at '/p'",
		`{d:today}`:     "at '/d'",
		`{x:1}`:         "at '/x': the schema allows no value here",
		`{look:a}`:      `{"look":"a"}`,
		`{look:b}`:      "at '/look'",
		`{other:a}`:     "cannot validate",
		`{n:1e9999999}`: "limit exceeded",
		`{n:x,n:1}`:     "an object has the same key twice",
		`{} 1`:          "invalid JSON",
	} {
		got, err := s.(schema.TimedEncoder).EncodeTimed([]byte(quote(value)), clock.System{})
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.HasPrefix(string(got), want) {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}

func TestPatternsFollowJavaScript(t *testing.T) {
	for _, c := range []struct{ pattern, match, mismatch string }{
		{`^\S+$`, "aé", "a\u00a0b"},
		{`^[\s-.]$`, "\u3000", "a"},
		{`^[\s\S]$`, "\n", ""},
		{`^.\.\\s$`, `a.\s`, "\r.\\s"},
		{`^\u{e9}$`, "é", "e"},
	} {
		p := pattern{text: c.pattern}
		if err := p.compile(new(budget(schema.MaxSteps))); err != nil || !p.MatchString(c.match) || p.MatchString(c.mismatch) {
			t.Errorf("%s became %v: %v", c.pattern, p.compiled, err)
		}
	}
}

func TestLimits(t *testing.T) {
	for _, text := range []string{
		strings.Repeat(`{not:`, 300) + `{}` + strings.Repeat(`}`, 300),
		`{allOf:[` + repeat(maxObjects, `{}`) + `]}`,
		`{allOf:[` + repeat(maxTargets+1, `{$ref:"#/a@"}`) + `]}`,
		`{properties:{` + strings.Repeat("a", 10_000) + `:{allOf:[` + repeat(1000, `{}`) + `]}}}`,
		`{enum:[` + repeat(3000, `[@]`) + `]}`,
		`{pattern:"` + strings.Repeat("a{1000}", 1000) + `"}`,
		`{minimum:1e999999}`,
		`{maxLength:18446744073709551616}`,
	} {
		if _, err := Parse(source(text)); !errors.Is(err, schema.ErrLimit) {
			t.Errorf("%s: %v", clip(text), err)
		}
	}
	doubling := mustParse(t, `{$ref:"#/definitions/d0",definitions:{d60:{type:string},`+
		repeat(60, `d@:{allOf:[{$ref:"#/definitions/d%"},{$ref:"#/definitions/d%"}]}`)+`}}`)
	if _, err := doubling.Encode([]byte(`"a"`), ""); !errors.Is(err, schema.ErrLimit) {
		t.Errorf("Encode: %v", err)
	}
	for _, writer := range []string{`{type:integer}`, `{const:a}`} {
		if got := summarize(doubling.CheckReads(mustParse(t, writer))); got != "TOO_COMPLEX" {
			t.Errorf("%s: %s", writer, got)
		}
	}
}

func FuzzSchemas(f *testing.F) {
	for _, c := range evolutions {
		f.Add(quote(c.before), quote(c.after), `{"a":1,"b":["x"]}`)
	}
	f.Fuzz(func(t *testing.T, first, second, value string) {
		w, err := Parse(schema.Source{Text: first})
		if err != nil {
			return
		}
		for _, text := range []string{w.Text(), w.Normalized()} {
			if again, err := Parse(schema.Source{Text: text}); err != nil || again.Text() != text || again.Normalized() != w.Normalized() {
				t.Fatalf("%s changes when it is parsed again: %v", text, err)
			}
		}
		r, err := Parse(schema.Source{Text: second, References: []schema.Reference{{Name: "a", Text: first}}})
		if err != nil {
			return
		}
		_, writeErr := w.Encode([]byte(value), "")
		_, readErr := r.Encode([]byte(value), "")
		if len(r.(*parsed).compare(w, exact)) == 0 && writeErr == nil && readErr != nil &&
			!strings.HasPrefix(readErr.Error(), "cannot validate") {
			t.Fatalf("a compatible reader rejects the value: %v", readErr)
		}
	})
}
