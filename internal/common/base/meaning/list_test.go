package meaning

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the page again")

const pageIntro = "# Weir's own meanings\n\n" +
	"Weir gives these values in Apache Kafka's requests and records a meaning, which later releases must keep.\n" +
	"This page is generated from `internal/common/base/meaning`.\n"

func renderPage() string {
	var page strings.Builder
	page.WriteString(pageIntro)
	for _, s := range List() {
		fmt.Fprintf(&page, "\n## %s\n\n", s.Title)
		if s.Intro != "" {
			page.WriteString(strings.TrimSpace(s.Intro+" "+s.Kafka) + "\n\n")
		}
		columns := 3
		if s.Kafka == "" {
			columns++
		}
		writeRow := func(cells ...string) { fmt.Fprintf(&page, "| %s |\n", strings.Join(cells[:columns], " | ")) }
		writeRow("since", "value", "meaning", "Kafka")
		page.WriteString(strings.Repeat("|---", columns) + "|\n")
		for _, e := range s.Entries {
			writeRow(string(e.Since), e.Value, e.Meaning, e.Kafka)
		}
	}
	return page.String()
}

func TestPage(t *testing.T) {
	const file = "../../../../docs/internals/meanings.md"
	want := renderPage()
	if *rewrite {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("docs/internals/meanings.md is out of date; run go generate ./internal/common/base/meaning (%v)", err)
	}
}

func TestEntriesAreComplete(t *testing.T) {
	changelog, err := os.ReadFile("../../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range List() {
		for _, e := range s.Entries {
			// A recent release has a section, and an earlier one a row with its commit.
			version := regexp.QuoteMeta(string(e.Since)) + `(\.0)?`
			release := regexp.MustCompile(`(?m)^(## ` + version + `$|\| ` + version + " \\| `[0-9a-f]{8}` \\|)")
			if e.Since == "" || !release.Match(changelog) {
				t.Errorf("%s: the changelog has no release %q", e.Value, e.Since)
			}
			if (s.Kafka == "") == (e.Kafka == "") {
				t.Errorf("%s: either the entry or its section must say what Apache Kafka does", e.Value)
			}
		}
	}
}

func TestEveryValueIsListed(t *testing.T) {
	listed := readIdentifiers(t, "list.go")
	for name := range readIdentifiers(t, "values.go") {
		if !listed[name] && !strings.HasSuffix(name, "Namespace") {
			t.Errorf("%s has no entry in list.go", name)
		}
	}
}

func readIdentifiers(t *testing.T, name string) map[string]bool {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for n := range ast.Preorder(file) {
		if id, ok := n.(*ast.Ident); ok {
			found[id.Name] = true
		}
	}
	return found
}
