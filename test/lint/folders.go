package lint

import "strings"

// checkFolderCycles refuses an import that closes a cycle between subsystems. Go only forbids cycles between
// packages, and a subsystem holds several.
func checkFolderCycles(t *tree) []Problem {
	imports := map[string]map[string]bool{}
	var out []Problem
	for _, f := range t.goSrc {
		from := folderOf(module + "/" + f.pkg)
		if f.test || from == "" {
			continue
		}
		if imports[from] == nil {
			imports[from] = map[string]bool{}
		}
		for _, spec := range f.ast.Imports {
			switch to := folderOf(strings.Trim(spec.Path.Value, `"`)); {
			case to == "" || to == from || imports[from][to]:
			case reaches(imports, to, from):
				out = append(out, f.problem(spec.Pos(), "folders %s and %s depend on each other: move what they share further down", from, to)...)
			default:
				imports[from][to] = true
			}
		}
	}
	return out
}

// folderOf returns the subsystem that holds a package, such as "node/storage", or "".
func folderOf(importPath string) string {
	rest, ours := strings.CutPrefix(importPath, module+"/internal/")
	if !ours {
		return ""
	}
	parts := strings.Split(rest, "/")
	return strings.Join(parts[:min(2, len(parts))], "/")
}

// reaches reports whether an acyclic graph has a path between two folders.
func reaches(imports map[string]map[string]bool, from, to string) bool {
	for next := range imports[from] {
		if next == to || reaches(imports, next, to) {
			return true
		}
	}
	return false
}
