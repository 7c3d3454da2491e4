package jsonschema

import "testing"

func TestUntidySchemasKeepTheirMeaning(t *testing.T) {
	const text, texts = `{type:string}`, `{items:{type:string}}`
	for _, c := range [][2]string{
		{`{$schema:"urn:shop:meta",type:string}`, text},
		{`{$schema:"http://json-schema.org/draft-03/schema#",type:string,required:true}`, text},
		{`{type:string,examples:x,title:1,description:[a],readOnly:yes,format:1,pattern:null}`, text},
		{`{type:[string,string],items:x,minLength:-1,allOf:[],definitions:[]}`, text},
		{`{type:string,definitions:{unused:{type:text},note:x}}`, text},
		{`{title:1,properties:{title:` + text + `}}`, `{properties:{title:` + text + `}}`},
		{`{title:1,const:{title:1}}`, `{const:{title:1}}`},
		{`{required:[a,a],dependencies:{a:[b,b]}}`, `{required:[a],dependencies:{a:[b]}}`},
		{`{` + draft4 + `required:[],enum:[1,1.0],items:true}`, `{const:1}`},
		{`{` + draft4 + `items:false}`, `{items:{not:{}}}`},
		{`{oneOf:[]}`, `{not:{}}`},
		{`{minimum:1,exclusiveMinimum:true,maximum:5,exclusiveMaximum:false}`, `{exclusiveMinimum:1,maximum:5}`},
		{`{` + draft4 + `exclusiveMinimum:1,maximum:5,exclusiveMaximum:6}`, `{exclusiveMinimum:1,maximum:5}`},
		{`{` + draft2020 + `items:[{}],additionalItems:false}`, `{items:[{}],additionalItems:false}`},
		{`{items:[],additionalItems:` + text + `}`, texts},
		{`{` + draft2020 + `items:{$id:"#/items",type:string}}`, texts},
		{`{$id:"https://<my host>/a b",type:string}`, text},
		{`{title:1,items:{$ref:"#/$defs/a%20b~1"},$defs:{"a b/":` + text + `}}`, texts},
		{`{$id:a,items:{$id:a,type:string}}`, texts},
		{`{items:{$ref:"#/definitions/A<B, 1%>",type:text},definitions:{"A<B, 1%>":` + text + `}}`, texts},
		{`{items:{$ref:"#/parts/title"},parts:{title:{type:string,title:1}}}`, texts},
		{`{items:{$ref:"#a"},definitions:{b:{$id:"#a",type:string,title:1}}}`, texts},
		{`{items:{$id:i,allOf:[{$ref:"#/$defs/a"}]},$defs:{a:` + text + `}}`, texts},
		{`{title:1,items:{$id:i,allOf:[{$ref:"#/$defs/a"}],$defs:{a:` + text + `}},$defs:{a:false}}`, texts},
		{`{items:{$ref:"untidy.json#/definitions/a"}}`, texts},
	} {
		untidy := mustParse(t, c[0], "untidy.json", `{$schema:"urn:a",definitions:{a:{type:string,examples:x}}}`)
		tidy := mustParse(t, c[1])
		if got := append(untidy.CheckReads(tidy), tidy.CheckReads(untidy)...); len(got) > 0 {
			t.Errorf("%s differs from %s: %v", c[0], c[1], got)
		}
		if untidy.Text() != quote(c[0]) {
			t.Errorf("%s is stored as %s", c[0], untidy.Text())
		}
	}
}

func TestUnclearSchemasAreNotRepaired(t *testing.T) {
	for _, text := range []string{
		`{type:null}`,
		`{type:object,required:a}`,
		`{type:integer,minimum:low}`,
		`{properties:{a:string}}`,
		`{$ref:"#/definitions/a",definitions:{a:{type:text}}}`,
		`{items:{$ref:a},definitions:{b:{$id:a,type:string},c:{$id:a,type:number}}}`,
	} {
		if _, err := Parse(source(text)); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}
