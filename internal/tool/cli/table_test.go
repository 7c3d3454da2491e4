package cli

import "testing"

func TestCell(t *testing.T) {
	for want, value := range map[string]any{"-": nil, "1,2": []int32{1, 2}, "a b,c": []string{"a b", "c"}, "[a b]": "[a b]"} {
		if got := cell(value); got != want {
			t.Errorf("%#v: %q, want %q", value, got, want)
		}
	}
}
