package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

func TestReleasedGoAPIRemains(t *testing.T) {
	for _, r := range releases {
		if !r.extended() {
			continue // it had no weirtest
		}
		if r.generating() {
			r.record(t, map[string]facts{"weirtest.txt": exportedAPI(t, filepath.Join(r.source(t, "weirtest"), "weirtest"))})
		}
		r.expectOffered(t, map[string]facts{"weirtest.txt": exportedAPI(t, "../../../weirtest")})
	}
}

// exportedAPI lists a package's exported declarations, without what a caller cannot see: parameter names and unexported fields.
func exportedAPI(t *testing.T, dir string) (f facts) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	check(t, err)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		check(t, err)
		ast.FileExports(file)
		ast.Inspect(file, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.FuncDecl:
				if receiver := fieldTypes(n.Recv); receiver == "" || token.IsExported(strings.TrimPrefix(receiver, "*")) {
					f.addf("func (%s) %s(%s) (%s)", receiver, n.Name, fieldTypes(n.Type.Params), fieldTypes(n.Type.Results))
				}
			case *ast.TypeSpec:
				f.addType(n)
			case *ast.ValueSpec:
				for _, name := range n.Names {
					f.addf("value %s", name)
				}
			default:
				return true
			}
			return false
		})
	}
	return f
}

func (f *facts) addType(spec *ast.TypeSpec) {
	f.addf("type %s", spec.Name)
	if s, ok := spec.Type.(*ast.StructType); ok {
		for _, field := range s.Fields.List {
			for _, name := range field.Names {
				f.addf("field %s.%s %s", spec.Name, name, types.ExprString(field.Type))
			}
		}
	}
}

func fieldTypes(list *ast.FieldList) string {
	if list == nil {
		return ""
	}
	var all []string
	for _, field := range list.List {
		for range max(1, len(field.Names)) {
			all = append(all, types.ExprString(field.Type))
		}
	}
	return strings.Join(all, ", ")
}
