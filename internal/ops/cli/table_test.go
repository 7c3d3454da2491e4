package cli

import (
	"strings"
	"testing"
)

func TestCell(t *testing.T) {
	for want, value := range map[string]any{"-": nil, "1,2": []int32{1, 2}, "a b,c": []string{"a b", "c"}, "[a b]": "[a b]"} {
		if got := cell(value); got != want {
			t.Errorf("%#v: %q, want %q", value, got, want)
		}
	}
}

func TestYAMLKeepsStrings(t *testing.T) {
	for value, want := range map[string]string{"no": `"no"`, "ON": `"ON"`, "y": `"y"`, "1:2": `"1:2"`, "true": `"true"`, "7": `"7"`, "note": "note"} {
		var out strings.Builder
		err := (&Env{Stdout: &out}).Show("yaml", Table{Columns: []string{"topic"}, Rows: [][]any{{value}}})
		if err != nil || out.String() != "- topic: "+want+"\n" {
			t.Errorf("%s: %q, %v", value, out.String(), err)
		}
	}
}
