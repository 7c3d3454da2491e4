package jsonschema

import "testing"

func TestKeywordsShowTheDraft(t *testing.T) {
	const pair = `{prefixItems:[{type:number}]}`
	const beside = `$ref:"#/definitions/a",type:string,definitions:{a:{maxItems:0}}`
	for _, c := range []struct{ schema, passes, fails string }{
		{`{properties:{v:` + pair + `}}`, `{v:[1]}`, `{v:[north]}`},
		{`{prefixItems:[{type:string}],items:{type:number}}`, `[tea,1]`, `[1,2]`},
		{`{$ref:pair}`, `[1]`, `[north]`},
		// These are draft 7.
		{`{$schema:"http://json-schema.org/draft-07/schema#",prefixItems:[false],maxItems:1}`, `[1]`, `[1,2]`},
		{`{items:[{type:string}],prefixItems:[false]}`, `[a]`, `[1]`},
		{`{` + beside + `,properties:{prefixItems:{}},default:{prefixItems:[]}}`, `[]`, `[1]`},
	} {
		var references []string
		if c.schema == `{$ref:pair}` {
			references = []string{"pair", pair}
		}
		s := mustParse(t, c.schema, references...)
		if passes, fails := validate(s, quote(c.passes)), validate(s, quote(c.fails)); passes != nil || fails == nil {
			t.Errorf("%s: got %v for %s, and %v for %s", c.schema, passes, c.passes, fails, c.fails)
		}
	}
}
