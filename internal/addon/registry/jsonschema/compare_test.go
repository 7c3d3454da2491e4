package jsonschema

import (
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
)

const (
	addedToOpen       = " PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
	removedFromClosed = " PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"
)

type evolution struct{ before, after, backward, forward string }

// change puts two texts in the place of ~. The last two arguments are the expected reasons.
func change(text, before, after, backward, forward string) evolution {
	return evolution{strings.ReplaceAll(text, "~", before), strings.ReplaceAll(text, "~", after), backward, forward}
}

var evolutions = []evolution{
	change(`{type:string,pattern:"(?=a)",~}`, `title:a`, `description:b,default:c`, "", ""),
	change(`{`+closed+`properties:{a:{}~}}`, ``, `,b:{type:string}`, "", "b"+removedFromClosed),
	change(`{properties:{a:{}~}}`, ``, `,b:{type:string}`, "b"+addedToOpen, ""),
	change(`{properties:{a:{}~}}`, ``, `,b:{title:b}`, "", ""),
	change(`{additionalProperties:{type:string},properties:{~}}`, ``, `b:{type:string}`, "", ""),
	change(`{additionalProperties:~}`, `false`, `true`, "", "* NOT_ALLOWED"),
	change(`{properties:{a:{}},required:[~]}`, `a`, ``, "", "a REQUIRED_PROPERTY_ADDED"),
	change(`{properties:{a:{items:{properties:{b:{type:~}}}}}}`, `integer`, `number`, "", "a[].b TYPE_MISMATCH"),
	change(`{type:~}`, `string`, `[string,"null"]`, "", "TYPE_MISMATCH"),
	change(`{~}`, `type:string`, `oneOf:[{type:"null"},{type:string}]`, "", "VALUE_REMOVED"),
	change(`{~}`, `type:[string,"null"]`, `anyOf:[{type:"null"},{type:string}]`, "", ""),
	change(`{oneOf:[{type:"null"},{`+closed+`properties:{~}}]}`, ``, `a:{}`, "", "a"+removedFromClosed),
	change(`{enum:[a,~]}`, `1`, `b,1.0`, "", "VALUE_REMOVED"),
	change(`{type:string~}`, `,enum:[a]`, ``, "", "ENUM_ADDED"),
	change(`{maxLength:~}`, `5`, `6`, "", "LIMIT_TIGHTENED"),
	change(`{maximum:~}`, `9007199254740992`, `9007199254740993`, "", "LIMIT_TIGHTENED"),
	change(`{multipleOf:~}`, `0.1`, `0.01`, "", "LIMIT_TIGHTENED"),
	change(`{type:integer,~}`, draft4+`minimum:0,exclusiveMinimum:true`, `minimum:1`, "", ""),
	change(`{pattern:~}`, `a`, `b`, "PATTERN_CHANGED", "PATTERN_CHANGED"),
	change(`{~}`, `format:date`, ``, "", "FORMAT_CHANGED"),
	change(`{uniqueItems:~}`, `true`, `false`, "", "UNIQUE_ITEMS_ADDED"),
	change(`{~}`, `items:[{}],additionalItems:false`, draft2020+`prefixItems:[{},{}],items:false`, "", "[1] NOT_ALLOWED"),
	change(`{items:~,$defs:{a:{type:string}}}`, `{type:string}`, `{$ref:"#/$defs/a"}`, "", ""),
	change(`{`+closed+`properties:{next:{$ref:"#"}~}}`, ``, `,a:{}`, "", "a"+removedFromClosed+"; next.a"+removedFromClosed),
	change(`{`+closed+`patternProperties:{"^x":{type:~}}}`, `integer`, `number`, "", "/^x/ TYPE_MISMATCH"),
	change(`{dependencies:{a:[b~]}}`, `,c`, ``, "", "c DEPENDENCY_ADDED"),
	change(`{not:{enum:[a~]}}`, `,b`, ``, "", "UNDECIDABLE"),
	change(`{if:{required:[a]},then:{required:[b~]}}`, `,c`, ``, "", "c REQUIRED_PROPERTY_ADDED"),
	change(`{`+draft2020+`allOf:[{properties:{a:{}}}],properties:{~},unevaluatedProperties:false}`, ``, `b:{type:string}`, "", "b"+removedFromClosed),
	change(`{type:object,required:[k],oneOf:[{properties:{k:{const:a}}}~]}`, ``, `,{properties:{k:{const:b}}}`, "", "k VALUE_REMOVED"),
	change(`{type:object,oneOf:[{required:[a]}~]}`, ``, `,{required:[b]}`, "ONE_OF_OVERLAPS", "a REQUIRED_PROPERTY_ADDED"),
	change(`{oneOf:[{required:[k],properties:{k:{const:a}}}~],type:string}`, ``, `,{required:[k],properties:{k:{const:b}}}`, "ONE_OF_OVERLAPS", ""),
	change(`{`+draft2020+`anyOf:[{properties:{a:{}}}]~}`, ``, `,unevaluatedProperties:false`, "UNDECIDABLE", ""),
	change(`{oneOf:[{required:[a]},{required:[b]}],maxProperties:~}`, `3`, `4`, "", "LIMIT_TIGHTENED"),
	change(`{`+draft2020+`$dynamicAnchor:a,items:{$dynamicRef:"#a"},title:~}`, `a`, `b`, "[] UNDECIDABLE", "[] UNDECIDABLE"),
}

func summarize(found []schema.Reason) string {
	var parts []string
	for _, r := range found {
		parts = append(parts, strings.TrimSpace(r.Path+" "+r.Kind))
	}
	return strings.Join(parts, "; ")
}

func TestEvolutions(t *testing.T) {
	for _, c := range evolutions {
		before, after := mustParse(t, c.before), mustParse(t, c.after)
		if got := after.CheckReads(before); summarize(got) != c.backward {
			t.Errorf("%s reads %s: got %v, want %q", c.after, c.before, got, c.backward)
		}
		if got := before.CheckReads(after); summarize(got) != c.forward {
			t.Errorf("%s reads %s: got %v, want %q", c.before, c.after, got, c.forward)
		}
	}
}

// While a is compared, x.y passes on the assumption that y.x does. That result must not be used for b.
func TestFalseAssumptionIsWithdrawn(t *testing.T) {
	const rest = `,b:{$ref:"#/$defs/x"}},$defs:{y:{type:object,properties:{x:{allOf:[{$ref:"#/$defs/x"}],required:[~]}}},
		x:{properties:{y:{$ref:"#/$defs/y"}}}}}`
	writer := mustParse(t, `{properties:{a:{$ref:"#/$defs/y"}`+strings.ReplaceAll(rest, "~", ""))
	reader := mustParse(t, `{properties:{a:{anyOf:[{$ref:"#/$defs/y"},{}]}`+strings.ReplaceAll(rest, "~", "z"))
	if got := summarize(reader.CheckReads(writer)); got != "b.y.x.z REQUIRED_PROPERTY_ADDED" {
		t.Errorf("got %q", got)
	}
}

func TestLargeEvolutionsFitTheBudget(t *testing.T) {
	event := `{` + closed + `required:[id,kind],properties:{id:{type:string},kind:{const:k@},` + repeat(10, `p@:{type:string}`) + `~}}`
	for _, c := range []evolution{
		change(`{enum:[`+repeat(10_000, `v@`)+`~]}`, ``, `,new`, "", ""),
		change(`{oneOf:[`+repeat(300, `{const:v@}`)+`~]}`, ``, `,{const:new}`, "", ""),
		change(`{properties:{`+repeat(2000, `p@:{type:~}`)+`}}`, `integer`, `number`, "", ""),
		change(`{oneOf:[`+repeat(80, event)+`]}`, ``, `,new:{}`, "", ""),
	} {
		if got := mustParse(t, c.after).CheckReads(mustParse(t, c.before)); len(got) > 0 {
			t.Errorf("%s: %v", clip(c.after), got)
		}
	}
}
