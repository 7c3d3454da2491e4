package avro

import (
	"errors"
	"testing"

	"weir/internal/addon/registry/schema"
)

func TestJSONKeepsOrderAndSpelling(t *testing.T) {
	n, err := parseJSON(` {"a" : 1, "\u0062": [ 1.50 , "x\ud800" ], "a":null } `, 2)
	if err != nil || len(n.items) != 2 || n.items[0].key != "a" || n.items[0].raw != "null" {
		t.Fatalf("got %#v and %v", n, err)
	}
	b := n.get("b")
	if b.raw != `[ 1.50 , "x\ud800" ]` || b.items[0].raw != "1.50" || b.items[1].text != "x\ufffd" {
		t.Errorf("got %#v", b)
	}
	if _, err := parseJSON(n.raw, 1); !errors.Is(err, schema.ErrLimit) {
		t.Errorf("one level too deep: %v", err)
	}
}
