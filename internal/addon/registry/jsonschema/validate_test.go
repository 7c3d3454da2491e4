package jsonschema

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/clock"
)

func validate(s schema.Schema, data string) error {
	return s.Validate(schema.Payload{Data: []byte(data), Overtime: &schema.Overtime{Clock: clock.System{}}})
}

func isRefusal(err error) bool { return err != nil && !errors.Is(err, schema.ErrUndecided) }

// Each value that is refused has the word "secret", or the number 77, where an error might quote it.
func TestValidateNamesTheFaultWithoutContent(t *testing.T) {
	for _, c := range [][3]string{
		{`{items:{properties:{a:{type:integer}}}}`, `[{},{b:1,a:secret}]`, "at '/1/a': got string, want integer"},
		{`{additionalProperties:{$ref:money}}`, `{secret:{n:77}}`, "at '/*/n': the value violates maximum 5"},
		{`{properties:{secret:{}},items:{additionalProperties:false}}`, `[{secret:77}]`,
			"at '/0/*': the schema allows no value here"},
		{`{propertyNames:{maxLength:2}}`, `{secret:77}`, "at '/*': the value violates propertyNames"},
		{`{patternProperties:{s:{enum:[1,a]}}}`, `{secret:77}`, `at '/*': value must be one of "a", 1`},
		{`{required:[a,b,c]}`, `{a:77,secret:1}`, "missing property 'b'"},
		{`{dependencies:{a:[b]}}`, `{a:secret}`, "missing property 'b', which another one requires"},
		{`{pattern:"^a"}`, `secret`, `the string does not match the pattern "^a"`},
		{`{maxLength:5}`, `secret`, "the value violates maxLength 5"},
		{`{uniqueItems:true}`, `[{a:77,b:secret},{b:"\u0073ecret",a:7.7e1}]`, "two items are equal"},
		{`{oneOf:[{type:"null"},{$ref:money}]}`, `{n:77}`, "at '/n': the value violates maximum 5"},
		{`{anyOf:[{type:"null"},{type:string}]}`, `77`, "got number, which no branch of anyOf or oneOf takes"},
		{`{oneOf:[{},{type:string}]}`, `secret`, "the value fits several branches of oneOf"},
		{`{maximum:9007199254740992}`, `9007199254740993`, "the value violates maximum 9007199254740992"},
		{`{exclusiveMinimum:0.1}`, `0.10`, "the value violates exclusiveMinimum 0.1"},
		{`{}`, `{secret:1,secret:2}`, "an object has the same key twice"},
		{`{}`, `{secret:1,secret:1,b:[{a:1,"\u0061":2}]}`, "an object has the same key twice"},
		{`{}`, `{secret:[1],secret:[2]}`, "an object has the same key twice"},
		{`{}`, `{secret:1,secret:1`, "invalid JSON: the text ends inside the value"},
		{`{}`, `{secret:1,secret:1]`, "invalid JSON after byte 22"},
		{`{required:[a,b]}`, `{a:1,a:1}`, "missing property 'b'"},
		{`{}`, `{secret:77`, "invalid JSON: the text ends inside the value"},
		{`{}`, ``, "invalid JSON: the text ends inside the value"},
		{`{}`, `[77,]`, "invalid JSON after byte 3"},
		{`{}`, `77 secret`, "invalid JSON: text follows the value"},
		{`{}`, "\"secret\xff\"", "invalid JSON: the text is not UTF-8"},
	} {
		err := validate(mustParse(t, c[0], "money", `{properties:{n:{maximum:5}}}`), quote(c[1]))
		if err == nil || err.Error() != c[2] {
			t.Errorf("%s as %s: got %v, want %s", c[1], c[0], err, c[2])
		}
	}
}

func TestValidateRefusesOnlyWhatIsCertainlyInvalid(t *testing.T) {
	const look = `{pattern:"a++"}` // no engine runs it
	for _, c := range []struct{ schema, passes, fails string }{
		{`{type:string,format:date}`, `today`, `1`},
		{`{items:{maxProperties:2,properties:{b:{type:array}}}}`, `[{a:dog,b:[],a:dog},{}]`, `[{a:dog,a:dog,b:1}]`},
		{`{oneOf:[{type:string,format:date},{type:string,format:ipv6}]}`, `"::1"`, `1`},
		{`{not:` + look + `}`, `b`, `1`},
		{`{if:` + look + `,then:{maxLength:1},else:{maxLength:2}}`, `bb`, `bbb`},
		{`{contains:` + look + `}`, `[b]`, `[]`},
		{`{patternProperties:{"a++":{type:string}},additionalProperties:{type:integer},required:[b]}`, `{b:1}`, `{}`},
		{`{` + draft2020 + `$dynamicAnchor:a,items:{$dynamicRef:"#a",unevaluatedItems:false},type:array}`,
			`[[[]]]`, `1`},
		{`{maxLength:1}`, `"\ud800"`, `"\ud800a"`},
		{`{exclusiveMinimum:0.1}`, `0.10000000000000000001`, `1e-1`},
		{`{type:integer}`, ` 1.20e1 `, `1.25e1`},
	} {
		s := mustParse(t, c.schema)
		passes, fails := validate(s, quote(c.passes)), validate(s, quote(c.fails))
		if isRefusal(passes) || !isRefusal(fails) {
			t.Errorf("%s: got %v for %s, and %v for %s", c.schema, passes, c.passes, fails, c.fails)
		}
	}
}

func TestValidateIsBounded(t *testing.T) {
	const same = `{$ref:"#"}`
	nest := func(levels int) string { return strings.Repeat("[", levels) + "1" + strings.Repeat("]", levels) }
	// The property that tells the branches apart comes last.
	expression := `{oneOf:[` + repeat(20, `{properties:{args:{items:`+same+`},op:{const:@}}}`) + `]}`
	chain := `{$ref:"#/definitions/d0",definitions:{d20:{items:` + same + `},` +
		repeat(20, `d@:{$ref:"#/definitions/d%"}`) + `}}`
	for _, c := range []struct {
		schema, value string
		want          error
	}{
		{`{items:` + same + `}`, nest(schema.MaxDepth), nil},
		{`{}`, nest(schema.MaxDepth + 1), schema.ErrLimit},
		{chain, nest(schema.MaxDepth), schema.ErrLimit},
		{`{items:{oneOf:[` + same + `,{not:` + same + `}]}}`, nest(100), schema.ErrLimit},
		{expression, strings.Repeat(`{"args":[`, 50) + `{"op":0}` + strings.Repeat(`],"op":19}`, 50), nil},
		{`{oneOf:[` + repeat(2000, `{const:@}`) + `]}`, `1999`, nil},
		{`{items:{oneOf:[` + repeat(250, `{const:c@}`) + `]}}`, `[` + strings.Repeat(`"c9",`, 1000) + `"c0"]`, nil},
		{`{uniqueItems:true,items:{type:integer,minimum:0,multipleOf:1}}`, `[` + repeat(20_000, `@`) + `]`, nil},
		{`{uniqueItems:true}`, `[` + repeat(1000, `@e390`) + `]`, schema.ErrLimit},
		{`{pattern:"^.{1,1000}$"}`, `"` + strings.Repeat("a", 1000) + `"`, nil},
		{`{pattern:"^[a-z]+$"}`, `"` + strings.Repeat("a", 100_000) + `"`, nil},
		{`{pattern:"a{1000}b"}`, `"` + strings.Repeat("a", 10_000) + `b"`, nil},
		{`{items:{minimum:0}}`, `[1.7976931348623157e308,4.9e-324]`, nil},
		{`{minimum:0}`, `1e9999`, schema.ErrLimit},
		{`{}`, `[` + strings.Repeat("0,", maxTokens) + `0]`, schema.ErrLimit},
	} {
		if err := validate(mustParse(t, c.schema), c.value); !errors.Is(err, c.want) {
			t.Errorf("%.40s as %.80s: got %v, want %v", c.value, c.schema, err, c.want)
		}
	}
}

// checkAgainstLibrary compares verdicts, except where Validate is meant to differ.
func checkAgainstLibrary(t *testing.T, p *parsed, data string) (accepted bool) {
	err := validate(p, data)
	value, syntaxErr := decode(data)
	want := syntaxErr == nil && p.root.Validate(value) == nil
	switch {
	case errors.Is(err, schema.ErrRepeatedKey), errors.Is(err, schema.ErrLimit):
	case want && err != nil, !want && err == nil && p.validateInput([]byte(data), clock.System{}) == nil:
		t.Fatalf("%s: Validate and the library disagree on %s: %v", p.text, data, err)
	}
	return err == nil
}

func generateSchema(t *testing.T, seed uint64) (generator, *parsed) {
	g := generator{noise: rand.New(rand.NewPCG(seed, 2)), group: int(seed % uint64(len(keywordGroups)))}
	template := "{<W>,<W>,<W>}"
	if g.modern = seed%7 > 1; g.modern {
		template = "{" + draft2020 + template[1:]
	}
	return g, mustParse(t, g.expand(template, seed, 1+int(seed%5))).(*parsed)
}

func TestValidateAgreesWithTheLibrary(t *testing.T) {
	first, seeds := setting(t, "WEIR_SEED", "1"), setting(t, "WEIR_SEEDS", "300")
	counts := map[bool]uint64{}
	for seed := first; seed < first+seeds; seed++ {
		g, p := generateSchema(t, seed)
		for i := range 30 {
			value := quote(g.expand("<V>", g.noise.Uint64(), 1+i%3))
			counts[checkAgainstLibrary(t, p, value)]++
			at := g.noise.IntN(len(value))
			checkAgainstLibrary(t, p, value[:at])
			checkAgainstLibrary(t, p, fmt.Sprintf("%s%c%s", value[:at], ` 0-.e"\,:[]{}`[i%13], value[at+i%2:]))
		}
	}
	if seeds >= 100 && min(counts[true], counts[false]) < 3*seeds {
		t.Errorf("the verdicts are too one-sided to mean much: %v", counts)
	}
}

func FuzzValidate(f *testing.F) {
	for seed := range uint64(12) {
		f.Add(seed, `[1.5,"a\u0062",{"a":[null,true],"b":-2e0}]`)
		f.Add(seed, `{"a":{"ab":1},"c":"::1"}`)
	}
	f.Fuzz(func(t *testing.T, seed uint64, value string) {
		_, p := generateSchema(t, seed)
		checkAgainstLibrary(t, p, value)
	})
}

func BenchmarkValidate(b *testing.B) {
	for _, c := range [][3]string{
		{"small", `{` + closed + `required:[id,customer],properties:{id:{type:integer,minimum:0},
			customer:{type:string},note:{type:["null",string]},total:{type:number},state:{enum:[NEW,PAID]},
			lines:{items:{properties:{sku:{type:string},count:{type:integer}}}}}}`,
			quote(`{id:12345,customer:"Ada Lovelace",note:fragi,total:12.5,state:PAID,` +
				`lines:[{sku:"A-100",count:2},{sku:"B-200",count:1}]}`)},
		{"many values", `{items:{type:integer}}`, `[` + strings.Repeat("0,", 1<<15) + `0]`},
		{"costliest choice", `{items:{anyOf:[` + repeat(1000, `{type:string}`) + `,{}]}}`,
			`[` + strings.Repeat("0,", 1<<11) + `0]`},
		{"costliest numbers", `{items:{multipleOf:0.1}}`, `[` + strings.Repeat("7,", 1<<15) + `0]`},
		{"costliest pattern", `{pattern:"[ab]{250}$"}`, `"` + strings.Repeat("a", 1<<14) + `"`},
	} {
		b.Run(c[0], func(b *testing.B) {
			s, payload := mustParse(b, c[1]), schema.Payload{Data: []byte(c[2])}
			b.SetBytes(int64(len(payload.Data)))
			for b.Loop() {
				if err := s.Validate(payload); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
