package lint

import (
	"go/ast"
	"slices"
	"strings"

	"weir/internal/common/config"
)

// checkSettings keeps settings with the runtimes that use them: package broker looks up no key, and a core gets typed options.
func checkSettings(t *tree, layers map[string]layer) []Problem {
	var out []Problem
	for _, f := range t.goSrc {
		switch {
		case f.test:
		case f.pkg == "internal/node/broker":
			out = append(out, f.findLookups()...)
		case zoneOf(f, layers).core:
			out = append(out, f.findConfigInCore()...)
		}
	}
	return out
}

// findLookups reports the names of keys, and calls of the getters of package config, whose argument may be a constant.
func (f *goFile) findLookups() []Problem {
	const advice = "package broker only wires; read the key in the settings.go of the package that uses it"
	getters := []string{"Int", "Long", "Millis", "Double", "Bool", "String", "List", "Null", "Raw", "FastDetection"}
	var out []Problem
	ast.Inspect(f.ast, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			sel, ok := n.Fun.(*ast.SelectorExpr)
			if pkg, _ := f.callee(n.Fun); ok && pkg == "" && len(n.Args) == 1 && slices.Contains(getters, sel.Sel.Name) {
				out = append(out, f.problem(n.Pos(), "%s looks up a key: %s", sel.Sel.Name, advice)...)
				return false
			}
		case *ast.BasicLit:
			name := strings.Trim(n.Value, "\"`")
			if _, known := config.Lookup(config.ScopeBroker, name); known && strings.Contains(name, ".") { // "listeners" is also a word
				out = append(out, f.problem(n.Pos(), "%s is a key: %s", name, advice)...)
			}
		}
		return true
	})
	return out
}

// findConfigInCore reports a core's import of package config. The cores that validate, show or convert stored configurations
// may use its rules, but not the configuration of a node.
func (f *goFile) findConfigInCore() []Problem {
	const path = module + "/internal/common/config"
	const advice = "a core gets typed options from the settings.go of the runtime that steps it"
	var out []Problem
	if !slices.Contains([]string{
		"internal/node/metadata/controller", "internal/node/metadata/mirror", "internal/node/metadata/racks",
		"internal/addon/mirror/plan",
		"internal/addon/zookeeper/znodes", "internal/addon/zookeeper/convert", "internal/node/metadata/policy",
	}, f.pkg) {
		for _, spec := range f.ast.Imports {
			if strings.Trim(spec.Path.Value, `"`) == path {
				out = append(out, f.problem(spec.Pos(), "must not import config: %s", advice)...)
			}
		}
		return out
	}
	ast.Inspect(f.ast, func(n ast.Node) bool {
		if sel, ok := n.(*ast.SelectorExpr); ok {
			if pkg, name := f.callee(sel); pkg == path && slices.Contains([]string{"Static", "Effective", "Node", "Group"}, name) {
				out = append(out, f.problem(n.Pos(), "config.%s: %s", name, advice)...)
			}
		}
		return true
	})
	return out
}
