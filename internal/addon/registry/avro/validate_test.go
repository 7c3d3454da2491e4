package avro

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
)

func TestCheckNew(t *testing.T) {
	const valid, misfit = "<nil>", "does not fit"
	pair := twice(`"int"`, `"int","default":1`)
	doubling := series(60, record("R#", field("a", `"R^","default":{}`), field("b", `"R^","default":{}`)))
	for _, c := range [][2]string{
		{`"string","default":null`, `field "P.at": the default null does not fit the type string`},
		{`"int","default":"1"`, misfit},
		{`"int","default":1.0`, misfit},
		{`"int","default":2147483648`, misfit},
		{`"long","default":2147483648`, valid},
		{`"boolean","default":"true"`, misfit},
		{`"double","default":"NaN"`, valid},
		{`"float","default":"1.5"`, valid},
		{`["string","null"],"default":null`, valid},
		{`["null","int"],"default":"null"`, misfit},
		{`{"type":"array","items":"int"},"default":[1,null]`, misfit},
		{`{"type":"map","values":"int"},"default":[]`, misfit},
		{`{"type":"map","values":"int"},"default":{"a":1}`, valid},
		{pair + `,"default":{"a":1,"other":1}`, valid},
		{pair + `,"default":{"b":1}`, misfit},
		{`"P","default":{}`, misfit},
		{union(append(doubling, record("R0"))...), "limit exceeded"},
		{`{"type":"enum","name":"E","symbols":["1"]}`, "not begin with a digit"},
		{record("a-b"), "must consist of"},
		{record("R", field("a-b", `"int"`)), "must consist of"},
		{record("db-1.R"), valid},
		{`"Old"`, valid},
	} {
		s := mustParse(t, place(c[0]), record("Old", field("a", `"int","default":null`)))
		if err := s.(schema.NewChecker).CheckNew(nil); !strings.Contains(fmt.Sprint(err), c[1]) {
			t.Errorf("%.200s: got %v, want %s", c[0], err, c[1])
		}
	}
}
