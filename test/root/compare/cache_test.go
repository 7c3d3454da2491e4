package compare

import (
	"bytes"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"weir/test/harness/clientlib"
)

// cache keeps traces, so a change of the counting or the judging discards nothing.
type cache struct {
	dirs map[string]string // by the day's name
}

func openCache(t *testing.T, days []day) cache {
	shared := sha256.New()
	for _, l := range clientlib.Libraries {
		fmt.Fprintln(shared, clientlib.FindRelease(t, l))
	}
	sources, err := filepath.Glob(clientlib.SourcePath(t, "gaps/*.go"))
	failOn(t, err)
	for _, path := range append(sources, "trace.go", "cluster_test.go", "workload_test.go", "run_test.go") {
		writeCode(t, shared, parseFile(t, path))
	}
	for _, name := range []string{"gaps.py", "gaps.js", "java/Gaps.java"} {
		fmt.Fprintln(shared, hashFile(t, clientlib.SourcePath(t, name)))
	}
	c := cache{dirs: map[string]string{}}
	for _, d := range days {
		key := sha256.Sum256(append(shared.Sum(nil), readEventCode(t, d)...))
		c.dirs[d.String()] = filepath.Join(clientlib.Dir(t, "compare"), fmt.Sprintf("%s-%x", d, key[:6]))
	}
	return c
}

// readEventCode returns the code of a day's performers, and of the functions in their files that they use.
func readEventCode(t *testing.T, d day) string {
	unvisited := map[string]ast.Node{}
	var declarations []ast.Decl
	for _, path := range []string{"events_test.go", "rush_test.go", "runaway_test.go"} {
		declarations = append(declarations, parseFile(t, path).Decls...)
	}
	for _, declaration := range declarations {
		if function, ok := declaration.(*ast.FuncDecl); ok {
			unvisited[function.Name.Name] = function
		}
	}
	var code strings.Builder
	var visit func(name string)
	visit = func(name string) {
		function := unvisited[name]
		if function == nil {
			return
		}
		delete(unvisited, name)
		writeCode(t, &code, function)
		for node := range ast.Preorder(function) {
			if identifier, ok := node.(*ast.Ident); ok {
				visit(identifier.Name)
			}
		}
	}
	for _, e := range d {
		name := runtime.FuncForPC(reflect.ValueOf(findPerformer(e.action)).Pointer()).Name()
		visit(name[strings.LastIndex(name, ".")+1:])
	}
	return code.String()
}

func parseFile(t *testing.T, path string) *ast.File {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	failOn(t, err)
	return file
}

// writeCode leaves out comments and layout.
func writeCode(t *testing.T, w io.Writer, node ast.Node) {
	isCode := func(_ string, field reflect.Value) bool { return field.Type() != reflect.TypeFor[token.Pos]() }
	failOn(t, ast.Fprint(w, nil, node, isCode))
}

func hashFile(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	failOn(t, err)
	return fmt.Sprintf("%.6x", sha256.Sum256(content))
}

func (c cache) load(t *testing.T, d day, identity string) (traces []trace) {
	paths, err := filepath.Glob(filepath.Join(c.dirs[d.String()], identity, "*.gob"))
	failOn(t, err)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		failOn(t, err)
		var tr trace
		if err := gob.NewDecoder(bytes.NewReader(content)).Decode(&tr); err != nil {
			t.Fatalf("remove the damaged file %s: %v", path, err)
		}
		traces = append(traces, tr)
	}
	return traces
}

func (c cache) store(t *testing.T, d day, identity string, tr trace) {
	var content bytes.Buffer
	failOn(t, gob.NewEncoder(&content).Encode(tr))
	path := filepath.Join(c.dirs[d.String()], identity, time.Now().UTC().Format("20060102-150405.000"))
	failOn(t, os.MkdirAll(filepath.Dir(path), 0o755))
	failOn(t, os.WriteFile(path, content.Bytes(), 0o644))
	failOn(t, os.Rename(path, path+".gob"))
}

func TestCacheKeyHasOnlyTheDaysEvents(t *testing.T) {
	code := readEventCode(t, day{{action: move}, {action: pause}, {action: rush}})
	dependsOn := map[string]bool{"throttled.rate": true, "SIGSTOP": true, "ApiVersions": true, "Freeze": false}
	for text, want := range dependsOn {
		if got := strings.Contains(code, text); got != want {
			t.Errorf("the key depends on %s: %t, want %t", text, got, want)
		}
	}
}
