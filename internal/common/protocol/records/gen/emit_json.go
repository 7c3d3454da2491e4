package main

import (
	"fmt"

	"weir/internal/common/protocol/records/schema"
)

// jsonFunc writes the method that appends a struct as Kafka's tools show it: fields in the order of the schema, those of the
// version alone, tagged ones only when they differ from their default.
func (e *emitter) jsonFunc(name string, fields []*schema.Field) {
	e.pf("func (m *%s) appendJSON(dst []byte, version int16) []byte {\ndst = append(dst, '{')\n", name)
	for _, f := range fields {
		cond := e.condition(f.Versions)
		if f.Tag >= 0 {
			if cond != "" {
				cond += " && "
			}
			cond += not(isDefault(f, "m."+schema.GoName(f.Name)))
		}
		if cond != "" {
			e.pf("if %s {\n", cond)
		}
		e.pf("dst = jsonKey(dst, %q)\n", f.Name)
		e.jsonField(f)
		if cond != "" {
			e.pf("}\n")
		}
	}
	e.pf("return append(dst, '}')\n}\n\n")
}

func (e *emitter) jsonField(f *schema.Field) {
	v := "m." + schema.GoName(f.Name)
	if f.Nullable && f.Kind != "bytes" || f.Nullable && f.Array {
		e.pf("if %s == nil {\ndst = append(dst, \"null\"...)\n} else {\n", v)
		defer e.pf("}\n")
	}
	switch {
	case f.Array && f.IsStruct():
		e.pf("dst = append(dst, '[')\nfor i := range %s {\n", v)
		e.pf("dst = %s[i].appendJSON(jsonappend.Comma(dst), version)\n}\ndst = append(dst, ']')\n", v)
	case f.Array:
		e.pf("dst = append(dst, '[')\nfor _, v := range %s {\n", v)
		e.pf("dst = %s\n}\ndst = append(dst, ']')\n", jsonValue(f.Kind, "jsonappend.Comma(dst)", "v"))
	case f.IsStruct():
		e.pf("dst = %s.appendJSON(dst, version)\n", v)
	case f.Nullable && f.Kind != "bytes":
		e.pf("dst = %s\n", jsonValue(f.Kind, "dst", "*"+v))
	case f.Nullable:
		e.pf("dst = jsonNullableBytes(dst, %s)\n", v)
	default:
		e.pf("dst = %s\n", jsonValue(f.Kind, "dst", v))
	}
}

func jsonValue(kind, dst, v string) string {
	switch kind {
	case "int8", "int16", "int32", "uint16", "uint32":
		return fmt.Sprintf("jsonInt(%s, int64(%s))", dst, v)
	case "int64":
		return fmt.Sprintf("jsonInt(%s, %s)", dst, v)
	case "uuid":
		return fmt.Sprintf("jsonString(%s, %s.String())", dst, v)
	}
	return fmt.Sprintf("json%s(%s, %s)", upper(kind), dst, v)
}
