package proto

import (
	"testing"

	"weir/internal/addon/registry/schema"
)

func TestUnlinkedExtensionKeepsItsType(t *testing.T) {
	link := func(rest string) *Schema {
		text := "package p; message M { extensions 5 to 9; } extend M { optional " + rest
		s, err := Link(schema.Reference{Name: mainPath, Text: text}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for _, c := range []struct {
		writer, reader string
		compatible     bool
	}{
		{"int32 e = 5; }", "Missing e = 5; }", false},
		{"Missing e = 5; }", "int32 e = 5; }", false},
		{"int32 e = 5; }", "string e = 5; optional bool outside = 50; }", false},
		{"int32 e = 5; }", "int32 e = 5; optional bool outside = 50; }", true},
		{"int32 e = 5; }", "int64 e = 5; }", true},
		{"Missing e = 5; }", "Missing e = 5; } message Missing {}", true},
	} {
		if reasons := link(c.reader).CheckReads(link(c.writer)); (len(reasons) == 0) != c.compatible {
			t.Errorf("from %q to %q: got the reasons %v", c.writer, c.reader, reasons)
		}
	}
}
