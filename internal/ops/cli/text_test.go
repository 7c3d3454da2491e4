package cli

import (
	"errors"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestValuesArePrintedAsText(t *testing.T) {
	table := func(s string) Table { return Table{Columns: []string{"a", "b"}, Rows: [][]any{{s, []string{s}}}} }
	for name, show := range map[string]func(e *Env, s string) error{
		"Printf":   func(e *Env, s string) error { e.Printf("%-*s|%v\n", 40, s, []string{s}); return nil },
		"Println":  func(e *Env, s string) error { e.Println(s, 1); return nil },
		"Noticef":  func(e *Env, s string) error { e.Noticef("%s\n", s); return nil },
		"Errorf":   func(e *Env, s string) error { e.Errorf("%v", errors.New(s)); return nil },
		"Hint":     func(e *Env, s string) error { e.Hint("%s", s); return nil },
		"table":    func(e *Env, s string) error { return e.Show("table", table(s)) },
		"tabulate": func(e *Env, s string) error { return e.ShowOrTabulate("", []string{"A", "B"}, table(s)) },
	} {
		var got, want strings.Builder
		err := errors.Join(show(&Env{Stdout: &got, Stderr: &got}, "a\n\t\x1b\xe9"), show(&Env{Stdout: &want, Stderr: &want}, `a\n\t\x1b\xe9`))
		if err != nil || got.String() != want.String() {
			t.Errorf("%s: %q, %v; want %q", name, &got, err, &want)
		}
	}
}

func TestDataFormatsKeepControlCharactersEscaped(t *testing.T) {
	const id = "a\x1b\x7f\u009b\uffff"
	for _, f := range []Format{"json", "yaml"} {
		var out strings.Builder
		var rows []map[string]string
		err := (&Env{Stdout: &out}).Show(f, Table{Columns: []string{"group"}, Rows: [][]any{{id}}})
		err = errors.Join(err, yaml.Unmarshal([]byte(out.String()), &rows))
		if err != nil || rows[0]["group"] != id || strings.ContainsAny(out.String(), id[1:]) {
			t.Errorf("%s: %q, %v", f, &out, err)
		}
	}
}
