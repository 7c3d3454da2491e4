package avro

import (
	"errors"
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
)

func TestResolve(t *testing.T) {
	const money = `{"type":"fixed","name":"Money","doc":"d","size":8,"x":1,"aliases":["Cash"]}`
	inlined := strings.Replace(money, `"doc"`, `"namespace":"","doc"`, 1)
	item := func(price string) string { return record("n.Item", field("price", price)) }
	tax := func(sum string) string { return record("m.Tax", field("sum", sum), field("next", `["null","Tax"]`)) }
	for shape, c := range map[string][2]string{
		"name only":      {`"Money"`, money},
		"nested":         {place(`"n.Item"`), place(item(inlined))},
		"diamond":        {twice(`"m.Tax"`, `"n.Item"`), twice(tax(inlined), item(`"Money"`))},
		"union":          {`["n.Item","m.Tax","Money"]`, union(item(inlined), tax(`"Money"`), `"Money"`)},
		"partly inlined": {twice(`"n.Item"`, money), twice(item(inlined), `"Money"`)},
	} {
		got, err := mustParse(t, c[0], money, item(`"Money"`), tax(inlined)).(schema.Resolver).Resolve()
		if err != nil {
			t.Fatalf("%s: %v", shape, err)
		}
		if want := mustParse(t, c[1]).Text(); got.Text() != want {
			t.Errorf("%s:\n got %s\nwant %s", shape, got.Text(), want)
		}
	}
	large := series(2, record("R#", field("a", `"int","doc":"`+strings.Repeat("d", schema.MaxBytes/2)+`"`)))
	if _, err := mustParse(t, `["R1","R2"]`, large...).(schema.Resolver).Resolve(); !errors.Is(err, schema.ErrLimit) {
		t.Errorf("large references give %v", err)
	}
}

// Java refuses the repetition, but reads the printed text.
func TestRecursiveTypeMayBeRepeated(t *testing.T) {
	list := place(`["null","P"]`)
	if got := mustParse(t, twice(list, list)).Text(); got != twice(list, `"P"`) {
		t.Errorf("got %s", got)
	}
}

func TestByteOrderMarkIsSkipped(t *testing.T) {
	if got := mustParse(t, "\ufeff\"int\"").Text(); got != `"int"` {
		t.Errorf("got %q", got)
	}
}
