package avro

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
)

func source(text string, references ...string) schema.Source {
	s := schema.Source{Text: text}
	for i, r := range references {
		s.References = append(s.References, schema.Reference{Name: fmt.Sprint("r", i), Text: r})
	}
	return s
}

func mustParse(t testing.TB, text string, references ...string) schema.Schema {
	t.Helper()
	s, err := Parse(source(text, references...))
	if err != nil {
		t.Fatalf("%.2000s: %v", text, err)
	}
	return s
}

func record(name string, fields ...string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + strings.Join(fields, ",") + `]}`
}

func field(name, rest string) string { return `{"name":"` + name + `","type":` + rest + `}` }

func union(branches ...string) string { return "[" + strings.Join(branches, ",") + "]" }

func place(rest string) string { return record("P", field("at", rest)) }

func twice(first, second string) string { return record("R", field("a", first), field("b", second)) }

// series fills a template n times, replacing # with the number and ^ with the number before it.
func series(n int, template string) (items []string) {
	for i := range n {
		items = append(items, strings.ReplaceAll(strings.ReplaceAll(template, "#", fmt.Sprint(i+1)), "^", fmt.Sprint(i)))
	}
	return items
}

// The interop test checks printed and refused against Java.
var printed = [][2]string{
	{twice(place(`"int"`), place(`{"type":"int"}`)), twice(place(`"int"`), `"P"`)},
	{twice(`["null","P"]`, place(`"int"`)), twice(union(`"null"`, place(`"int"`)), `"P"`)},
	{` { "type": "string", "doc": "dropped" } `, `"string"`},
	{"/* a */ [\"int\", // b\n" + `{"x":"//","type":"long"}]`, `["int",{"type":"long","x":"//"}]`},
	{`{"type":"int","z":1,"a":[1.50,1e2,1e7,0.0001,-0,-0.0,5e-324,1e999,12345678901234567890],"z":"\u001f\/\u00e9\n<😀"}`,
		`{"type":"int","z":"\u001F/é\n<😀","a":[1.5,100.0,1.0E7,1.0E-4,0,-0.0,4.9E-324,"Infinity",12345678901234567890]}`},
	{`{"aliases":["n.B","m.A","B"],"x":null,"default":"A","symbols":["A"],"doc":"d","namespace":"other","name":"n.E","type":"enum"}`,
		`{"type":"enum","name":"E","namespace":"n","doc":"d","symbols":["A"],"default":"A","x":null,"aliases":["B","m.A"]}`},
	{record("R", field("a", `"float","x":1,"aliases":["b"],"order":"IGNORE","default":"1","doc":""`), field("c", `"int","default":null,"order":"ascending"`)),
		record("R", field("a", `"float","doc":"","default":1.0,"order":"ignore","aliases":["b"],"x":1`), field("c", `"int","default":null`))},
	{record("n.map", field("a", `["n.map",{"size":1,"type":"fixed","name":"F","namespace":""}]`), field("b", `"F"`)),
		`{"type":"record","name":"map","namespace":"n","fields":[{"name":"a","type":["n.map",{"type":"fixed","name":"F","namespace":"","size":1}]},{"name":"b","type":"F"}]}`},
	{`{"fields":[],"name":"É","namespace":null,"doc":null,"type":"error"}`, `{"type":"error","name":"É","fields":[]}`},
}

var refused = [][2]string{
	{"/*\n*/{,", "line 2 is not JSON"},
	{`"int" "int"`, "not JSON"},
	{`{}`, `"type" is missing`},
	{`{"type":{"type":"int"}}`, "found an object"},
	{`{"type":"array"}`, `no "items"`},
	{`["int",{"type":"int","logicalType":"date"}]`, "int twice"},
	{`[[]]`, "cannot contain a union"},
	{`{"type":"fixed","name":"F","size":-1}`, "invalid size"},
	{`{"type":"fixed","size":1}`, `no "name"`},
	{`{"type":"enum","name":"E","symbols":["A"],"default":"B"}`, "not a symbol"},
	{record(""), "a name is empty"},
	{union(`"S"`, record("S")), "S twice"},
	{twice(place(`"int"`), place(`"long"`)), "defined twice"},
	{twice(place(`"int"`), place(`{"type":"int","logicalType":"date"}`)), "defined twice"},
	{twice(place(`"int","default":1`), place(`"int","default":2`)), "defined twice"},
	{record("int"), "primitive"},
	{record("R", field("a", record("R"))), "defined twice"},
	{record("R", field("a", `"int"`), field("a", `"int"`)), `"a" twice`},
	{record("R", field("a", `"int","order":"up"`)), "order must be"},
	{record("R", field("a", `"int","aliases":"b"`)), "array of names"},
	{record("R", field("a", record("S", field("b", `"T"`)))), `field "a.b": the type "T" is not defined`},
}

func TestParse(t *testing.T) {
	for _, c := range printed {
		if got := mustParse(t, c[0]).Text(); got != c[1] {
			t.Errorf("got  %s\nwant %s", got, c[1])
		}
	}
	for _, c := range refused {
		if _, err := Parse(source(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s: got %v, want %s", c[0], err, c[1])
		}
	}
}

func TestNormalized(t *testing.T) {
	got := mustParse(t, record("R", field("b", `"int","z":{"y":1,"x":2},"c":[2,1],"aliases":["q","p"]`), field("a", `"int"`))).Normalized()
	if want := record("R", field("b", `"int","aliases":["p","q"],"c":[2,1],"z":{"x":2,"y":1}`), field("a", `"int"`)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestReferences(t *testing.T) {
	money, wider := record("n.Money", field("cents", `"int"`)), record("n.Money", field("cents", `"long"`))
	item, order := record("n.Item", field("price", `"Money"`)), record("Order", field("item", `"n.Item"`))
	s := mustParse(t, order, money, item)
	if s.Text() != order {
		t.Errorf("the text is %s", s.Text())
	}
	if got := s.CheckReads(mustParse(t, order, wider, item)); len(got) != 1 || got[0].Path != "Order.item.price.cents" {
		t.Errorf("a changed reference gives %v", got)
	}
	mustParse(t, record("Order", field("total", money)), money, money)
	if _, err := Parse(source(order, money, wider, item)); fmt.Sprint(err) != `the reference "r1": a reference defines record n.Money differently` {
		t.Errorf("conflicting references give %v", err)
	}
}

func TestCheckReads(t *testing.T) {
	const enum, fixed = `{"type":"enum","name":"E","symbols":`, `{"type":"fixed","name":"F","size":`
	a, b := field("a", `"int"`), field("b", `"int"`)
	list := func(kind string) string { return record("L", field("next", `["null","L"]`), field("v", kind)) }
	for _, c := range [][3]string{
		{`["bytes","double"]`, `["int","string"]`, ""},
		{`"int"`, `["null","int"]`, ":TYPE_MISMATCH"},
		{`["null","int"]`, `"long"`, ":MISSING_UNION_BRANCH"},
		{enum + `["A"]}`, enum + `["A","B"]}`, "E:MISSING_ENUM_SYMBOLS"},
		{enum + `["A"],"default":"A"}`, enum + `["B"]}`, ""},
		{place(enum + `["A"]},"default":"A"`), record("P"), ""},
		{place(enum + `["A"]},"default":"B"`), record("P"), "P.at:READER_FIELD_MISSING_DEFAULT_VALUE"},
		{fixed + `1}`, fixed + `2}`, "F:FIXED_SIZE_MISMATCH"},
		{`[{"type":"fixed","name":"G","size":1,"aliases":["F"]}]`, fixed + `1}`, ""},
		{record("R"), record("S"), "R:NAME_MISMATCH"},
		{union(record("m.R", b), record("n.R", a)), record("m.R", a), ""},
		{record("R", a, field("c", `["null"]`)), record("R", field("a", `"long"`)), "R.a:TYPE_MISMATCH R.c:READER_FIELD_MISSING_DEFAULT_VALUE"},
		{record("R", field("c", `"int","aliases":["a"]`), field("d", `"int","default":0`)), record("R", a, b), ""},
		{record("R", field("b", `"int","aliases":["a"]`)), record("R", a, b), "R.b:AMBIGUOUS_ALIAS"},
		{list(`"long"`), list(`"int"`), ""},
		{list(`["null",{"type":"array","items":"int"}]`), list(`{"type":"array","items":"long"}`), "L.v[]:TYPE_MISMATCH"},
	} {
		var got []string
		for _, reason := range mustParse(t, c[0]).CheckReads(mustParse(t, c[1])) {
			got = append(got, reason.Path+":"+reason.Kind)
		}
		if strings.Join(got, " ") != c[2] {
			t.Errorf("%s reading %s: got %v, want %s", c[0], c[1], got, c[2])
		}
	}
}

func TestLimits(t *testing.T) {
	for what, s := range map[string]schema.Source{
		"size":         source(`"int"` + strings.Repeat(" ", schema.MaxBytes)),
		"total size":   source(`"int"`, `"int"`+strings.Repeat(" ", schema.MaxTotalBytes)),
		"printed size": source(`{"type":"int","x":` + union(series(schema.MaxBytes/9, "1e6")...) + `}`),
		"references":   source(`"int"`, series(schema.MaxReferences+1, `"int"`)...),
		"depth":        source(strings.Repeat(`{"type":"array","items":`, schema.MaxDepth+1) + `"int"` + strings.Repeat("}", schema.MaxDepth+1)),
		"early uses":   source(union(append(series(99, record("R^", field("a", `"R#"`))), record("R99"))...)),
		"name":         source(record(strings.Repeat("n", maxNameBytes) + ".R")),
	} {
		if _, err := Parse(s); !errors.Is(err, schema.ErrLimit) {
			t.Errorf("%s: got %v", what, err)
		}
	}
	deep := mustParse(t, fmt.Sprintf(`"R%d"`, maxTypeDepth), record("R0"), union(series(maxTypeDepth, record("R#", field("a", `"R^"`)))...))
	reader := mustParse(t, union(series(1000, record("m#.R", field("f#", `"int"`)))...))
	writer := mustParse(t, union(series(1000, record("n#.R", field("f#", `"int"`)))...))
	for _, got := range [][]schema.Reason{deep.CheckReads(deep), reader.CheckReads(writer)} {
		if len(got) != 1 || got[0] != schema.TooComplex {
			t.Errorf("got %v", got)
		}
	}
	if got := mustParse(t, record("R", series(100, field("f#", `"int"`))...)).CheckReads(mustParse(t, record("R"))); len(got) != schema.MaxReasons {
		t.Errorf("got %d reasons", len(got))
	}
}

func TestDecoderAcceptsLongNames(t *testing.T) {
	long := strings.Repeat("n", 1<<18)
	if _, err := new(Catalog).Add(record(long+".R", field(long, `"int"`))); err != nil {
		t.Error(err)
	}
	if _, err := new(Catalog).Add(record(long+".R", series(1<<13, field("f#", `"int"`))...)); !errors.Is(err, schema.ErrLimit) {
		t.Errorf("got %v", err)
	}
}

// Allocated bytes and steps stand in for time.
func TestCostIsLinear(t *testing.T) {
	for shape, build := range map[string]func(n int) []string{
		"fields": func(n int) []string { return []string{record("R", series(20*n, field("f#", `["null","int"]`))...)} },
		"symbols": func(n int) []string {
			return []string{`{"type":"enum","name":"E","symbols":` + union(series(20*n, `"S#"`)...) + `}`}
		},
		"short names": func(n int) []string { return []string{union(series(10*n, record("n#.R", field("f#", `"int"`)))...)} },
		"references": func(n int) []string {
			return append([]string{fmt.Sprintf(`"R%d"`, n), record("R0")}, series(n, record("R#", field("a", `"R^"`), field("b", `"R^"`)))...)
		},
	} {
		measure := func(texts []string) (bytes uint64, steps int) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			root, c := mustParse(t, texts[0], texts[1:]...).(*parsed).root, newComparison()
			if c.compare(root, root) != nil || c.steps > schema.MaxSteps {
				t.Errorf("%s: the schema does not read itself", shape)
			}
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc, c.steps
		}
		bytes, steps := measure(build(99))
		if moreBytes, moreSteps := measure(build(990)); moreBytes > 20*bytes || moreSteps > 11*steps {
			t.Errorf("%s: ten times the size takes %d bytes after %d, and %d steps after %d", shape, moreBytes, bytes, moreSteps, steps)
		}
	}
}

func FuzzSchema(f *testing.F) {
	for _, c := range append(printed, refused...) {
		f.Add(c[0], c[1])
	}
	for _, c := range encoded {
		f.Add(c[0], c[1])
	}
	f.Fuzz(func(t *testing.T, text, other string) {
		s, err := Parse(source(text))
		if err != nil {
			return
		}
		if again := mustParse(t, s.Text()); again.Text() != s.Text() || again.Normalized() != s.Normalized() {
			t.Errorf("%s is printed again as %s", s.Text(), again.Text())
		}
		if _, err := new(Catalog).Add(s.Text()); err != nil {
			t.Errorf("the decoder refuses %s: %v", s.Text(), err)
		}
		normal := mustParse(t, s.Normalized())
		if normal.Normalized() != s.Normalized() {
			t.Errorf("%s is normalized again as %s", s.Normalized(), normal.Normalized())
		}
		for _, reason := range normal.CheckReads(s) {
			if reason.Kind != "AMBIGUOUS_ALIAS" {
				t.Errorf("%s does not read itself: %s", text, reason)
			}
		}
		if w, err := Parse(source(other, text)); err == nil && len(s.CheckReads(w)) != len(normal.CheckReads(w)) {
			t.Errorf("normalizing %s changes how it reads %s", text, other)
		}
		if _, err := s.Encode([]byte(other), ""); err != nil && len(err.Error()) > 4000 {
			t.Errorf("an error has %d bytes", len(err.Error()))
		}
	})
}
