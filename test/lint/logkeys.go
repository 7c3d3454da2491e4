package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// checkLogKeys refuses a log key with a space, which log collectors cannot parse.
func checkLogKeys(t *tree) []Problem {
	var out []Problem
	for _, f := range t.goSrc {
		if f.test {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			for pair := range slices.Chunk(f.logPairs(n), 2) {
				if key, ok := pair[0].(*ast.BasicLit); ok && len(pair) == 2 && key.Kind == token.STRING && strings.Contains(key.Value, " ") {
					out = append(out, f.problem(key.Pos(), "the log key %s has a space: write it in snake case", key.Value)...)
				}
			}
			return true
		})
	}
	return out
}

// logPairs returns the keys and values that a node passes to a logger or collects for one. It goes by names, not by types.
func (f *goFile) logPairs(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.CompositeLit:
		if a, ok := n.Type.(*ast.ArrayType); ok && isIdent(a.Elt, "any") && len(n.Elts)%2 == 0 && f.imports["slog"] != "" {
			return n.Elts
		}
	case *ast.CallExpr:
		if isIdent(n.Fun, "append") && (isIdent(n.Args[0], "attrs") || isIdent(n.Args[0], "args") && f.imports["slog"] != "") {
			return n.Args[1:]
		}
		if sel, ok := n.Fun.(*ast.SelectorExpr); ok {
			if isIdent(sel.X, "slog") && len(n.Args) == 2 {
				return n.Args
			}
			if first, logs := firstLogKey[sel.Sel.Name]; logs && !isIdent(sel.X, "http") && len(n.Args) > first && !hasVerb(n.Args[:first+1]) {
				return n.Args[first:]
			}
		}
	}
	return nil
}

// firstLogKey is the position of the first key in the arguments of each function that logs.
var firstLogKey = map[string]int{
	"With": 0, "Debug": 1, "Info": 1, "Warn": 1, "Error": 1, "warn": 1, "log": 2, "Log": 3, "Report": 3, "Remember": 3,
}

func isIdent(e ast.Expr, name string) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == name
}

// hasVerb recognizes a function of the same name that formats its arguments.
func hasVerb(args []ast.Expr) bool {
	return slices.ContainsFunc(args, func(e ast.Expr) bool {
		lit, ok := e.(*ast.BasicLit)
		return ok && strings.Contains(lit.Value, "%")
	})
}
