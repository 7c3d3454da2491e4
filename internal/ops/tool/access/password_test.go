package access

import (
	"strings"
	"testing"

	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

func TestPasswordFiles(t *testing.T) {
	for text, want := range map[string]string{
		"a,b=]": "a,b=]", " a \n": " a ", "\ufeffa\r\n": "a", "\xff\xfea\x00\r\x00\n\x00": "a",
		"": "", "caf\xe9": "", "\n": "", "a\nb\n": "", strings.Repeat("a", short.MaxPasswordBytes+1): "",
	} {
		got, err := PasswordSource{File: "-"}.read(t.Context(), &cli.Env{Stdin: strings.NewReader(text)})
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%.20q: got %.20q, %v", text, got, err)
		}
	}
}

func TestMisplacedPasswordIsNotRepeated(t *testing.T) {
	for _, source := range []PasswordSource{{File: "hunter2"}, {Variable: "hunter2"}} {
		if _, err := source.read(t.Context(), &cli.Env{}); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: %v", source, err)
		}
	}
}
