package partitionfile

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/ops/cli"
)

func TestLargeNumbers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "p.json")
	if err := os.WriteFile(path, []byte(`{"topic":"t","partition":4294967296,"replicas":[4294967297],"offset":9007199254740993}`), 0o644); err != nil {
		t.Fatal(err)
	}
	o, err := Read(&cli.Env{Stderr: io.Discard}, path, "partitions")
	if err != nil {
		t.Fatal(err)
	}
	if p, err := o.Partition(); err == nil {
		t.Errorf("taken for %s", p)
	}
	if ids, err := o.Ints("replicas"); err == nil {
		t.Errorf("taken for %v", ids)
	}
	if n, err := o.Long("offset"); n != 9007199254740993 {
		t.Errorf("offset %d, %v", n, err)
	}
}

func TestMistakesAreNamed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "p.json")
	for text, want := range map[string]string{
		"\ufeff{\"topics\":[]}\r\n":  "",
		`{"topic":[]}`:               "did you mean topics?",
		`{}`:                         `has no "topics"`,
		`{"topics":[],"topics":[]}`:  "appears twice",
		`{"topics":[{"Topic":"a"}]}`: "did you mean topic?",
		"{\n\u201ctopics\u201d:[]}":  `line 2 has '\u201c'`,
		`{"topics":[{},]}`:           "no comma before ']'",
	} {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if _, err := Read(&cli.Env{Stderr: &out}, path, "topics", "topic"); err != nil {
			out.WriteString(err.Error())
		}
		if got := out.String(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(`{"a":[1,{"b":null}],"a":"x"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		got, _, err := parse(data)
		var want map[string]any
		if json.Unmarshal(data, &want) == nil && (err != nil || len(got) != len(want)) {
			t.Errorf("%q: %v, %v", data, got, err)
		}
	})
}
