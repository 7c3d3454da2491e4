package lint

import "strings"

// wiring is the folder that puts a node together, and so the only part of the node that knows the add-ons.
const wiring = "node/broker"

// checkEdges enforces the rule between the four folders of internal/, which the header of layers.txt states.
func checkEdges(t *tree) []Problem {
	var out []Problem
	for _, f := range t.goSrc {
		from, inside := strings.CutPrefix(f.pkg, "internal/")
		if !inside || f.test {
			continue
		}
		if sideOf(from) == "" {
			out = append(out, f.problem(f.ast.Package, "package %s must be in common, node, addon or ops", from)...)
			continue
		}
		for _, spec := range f.ast.Imports {
			to, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module+"/internal/")
			if !ours {
				continue
			}
			if why := explainEdge(sideOf(from), sideOf(to)); why != "" {
				out = append(out, f.problem(spec.Pos(), "%s must not import %s: %s", from, to, why)...)
			}
		}
	}
	return out
}

// sideOf returns the wiring or the one of the four folders that holds a package below internal/, or "".
func sideOf(pkg string) string {
	for _, folder := range []string{wiring, "common", "node", "addon", "ops"} {
		if pkg == folder || strings.HasPrefix(pkg, folder+"/") {
			return folder
		}
	}
	return ""
}

// explainEdge returns why one folder must not import another, or "" if it may.
func explainEdge(from, to string) string {
	switch {
	case from == to, from == "ops":
		return ""
	case from == "common":
		return "common imports only common"
	case to == "ops":
		return "a node runs without the operators' tools; move what both need to common"
	case to == wiring:
		return "the wiring knows its parts, and no part knows the wiring"
	case from == "node" && to == "addon":
		return "declare a small interface in the node, and pass the add-on in from " + wiring
	}
	return ""
}
