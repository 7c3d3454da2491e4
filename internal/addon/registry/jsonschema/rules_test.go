package jsonschema

import (
	"testing"

	"weir/internal/addon/registry/schema"
)

func TestPolicies(t *testing.T) {
	const (
		text   = `properties:{a:{type:string}}`
		count  = `properties:{a:{type:integer}}`
		filled = `properties:{a:{type:integer,default:0}},required:[a]`
		other  = `{properties:{b:{type:string}}}`
	)
	for _, c := range []struct {
		writer, reader  string
		strict, lenient bool
	}{
		{closed + `title:t`, closed + filled, true, true},
		{count, filled, true, true},
		{count, `properties:{a:{$ref:"#/$defs/a"}},required:[a],$defs:{a:{default:0}}`, true, true},
		{count, `properties:{a:{type:integer,default:null}},required:[a]`, false, false},
		{`not:{` + filled + `}`, `not:{` + count + `}`, false, false},
		{``, text, false, true},
		{``, filled, false, true},
		{``, text + `,required:[a]`, false, false},
		{closed + text, closed + `title:t`, false, true},
		{`type:object,` + text, closed + text, false, true},
		{text, count, false, false},
		{`anyOf:[{` + text + `},` + other + `]`, count, false, false},
		{`additionalProperties:{type:string}`, count, false, false},
		{`additionalProperties:{type:string}`, `additionalProperties:{type:integer}`, false, false},
		{`type:object,` + text, `oneOf:[{` + text + `},` + other + `]`, false, true},
	} {
		writer, reader := mustParse(t, "{"+c.writer+"}"), mustParse(t, "{"+c.reader+"}")
		strictly, leniently := reader.CheckReads(writer), reader.(schema.LenientReader).CheckReadsLeniently(writer)
		if (len(strictly) == 0) != c.strict || (len(leniently) == 0) != c.lenient {
			t.Errorf("%+v: got %v, and leniently %v", c, strictly, leniently)
		}
	}
}
