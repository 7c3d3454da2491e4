package doctor

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// literal is a composite literal in the source, with the string constants of each field and of the declaration around it.
type literal struct {
	place       string
	fields      map[string]string
	declaration string
}

func stringsIn(n ast.Node) string {
	var all []string
	for n := range ast.Preorder(n) {
		if s, ok := n.(*ast.BasicLit); ok && s.Kind == token.STRING {
			all = append(all, s.Value[1:len(s.Value)-1])
		}
	}
	return strings.Join(all, "\n")
}

// literalsWith returns the literals that set a field, in the test files or the other files that match a pattern.
func literalsWith(t *testing.T, field, pattern string) (out []literal) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	files := token.NewFileSet()
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(path, "_test.go") != strings.HasSuffix(pattern, "_test.go") || !strings.Contains(string(text), field) {
			continue
		}
		file, err := parser.ParseFile(files, path, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			for n := range ast.Preorder(d) {
				fields := fieldsSetBy(n)
				if _, ok := fields[field]; ok {
					out = append(out, literal{files.Position(n.Pos()).String(), fields, stringsIn(d)})
				}
			}
		}
	}
	return out
}

// fieldsSetBy also covers assignments, so that a command cannot escape the check by being added later.
func fieldsSetBy(n ast.Node) map[string]string {
	fields := map[string]string{}
	switch n := n.(type) {
	case *ast.CompositeLit:
		for _, e := range n.Elts {
			if pair, ok := e.(*ast.KeyValueExpr); ok {
				if key, ok := pair.Key.(*ast.Ident); ok {
					fields[key.Name] = stringsIn(pair.Value)
				}
			}
		}
	case *ast.AssignStmt:
		for _, e := range n.Lhs {
			if field, ok := e.(*ast.SelectorExpr); ok {
				fields[field.Sel.Name] = stringsIn(n)
			}
		}
	}
	return fields
}

func TestEveryPrintedCommandIsFollowedByATest(t *testing.T) {
	fixes := literalsWith(t, "Command", "*.go")
	if len(fixes) == 0 {
		t.Fatal("no commands found")
	}
	followed := map[string]bool{}
	const processTests = "../../../../test/*/*/*_test.go"
	for _, step := range slices.Concat(literalsWith(t, "Fix", "*_test.go"), literalsWith(t, "Fix", processTests)) {
		meant := slices.DeleteFunc(slices.Clone(fixes), func(fix literal) bool { return !strings.Contains(fix.fields["What"], step.fields["Fix"]) })
		if len(meant) > 1 {
			meant = slices.DeleteFunc(meant, func(fix literal) bool { return !strings.Contains(fix.declaration, step.fields["Finding"]) })
		}
		if len(meant) == 1 {
			followed[meant[0].place] = true
		}
	}
	for _, fix := range fixes {
		if !followed[fix.place] {
			t.Errorf("%s: no test follows the fix %q; add an advice.Step to test/long/fixes whose Fix quotes words that no other fix has",
				fix.place, fix.fields["What"])
		}
	}
	t.Logf("%d of %d commands are followed", len(followed), len(fixes))
}
