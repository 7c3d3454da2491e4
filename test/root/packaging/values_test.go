package packaging

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// listChartValues returns the types of the values that a chart declares and that its templates use, by name.
func listChartValues(t *testing.T, dir string) map[string]string {
	var declared map[string]any
	if err := yaml.Unmarshal([]byte(read(t, dir+"/values.yaml")), &declared); err != nil {
		t.Fatal(err)
	}
	kinds := map[string]string{}
	addValues(kinds, "", declared, usedValues(t, dir))
	if len(kinds) == 0 {
		t.Fatalf("%s has no values", dir)
	}
	return kinds
}

func addValues(kinds map[string]string, prefix string, values map[string]any, used map[string]bool) {
	for key, value := range values {
		name := prefix + key
		children, isMap := value.(map[string]any)
		switch _, isList := value.([]any); {
		case !used[name] || usesEach(name, children, used):
			addValues(kinds, name+".", children, used)
		case isMap:
			kinds[name] = "map"
		case isList:
			kinds[name] = "list"
		default:
			kinds[name] = fmt.Sprintf("%T", value)
		}
	}
}

// usesEach reports whether a map is a group of values that the templates name one by one.
func usesEach(name string, children map[string]any, used map[string]bool) bool {
	for key := range children {
		if !used[name+"."+key] {
			return false
		}
	}
	return len(children) > 0
}

var (
	// These are other ways to write .Values.a.b, for a group that may be absent.
	optionalValue = regexp.MustCompile(`(?:\.Values\.(\w+)\)|\$(\w+))\.(\w+)`)
	dugValue      = regexp.MustCompile(`dig "(\w+)" \w+ \(\.Values\.(\w+)`)

	templateComment = regexp.MustCompile(`(?s)\{\{-? ?/\*.*?\*/`)
	// A template names a value, or loops over a list of names.
	valueUse = regexp.MustCompile(`(?:\.Values|\$values)\.([\w.]+)|` +
		`range \$key := list ([^}]+)\}\}\s*\{\{- with get \$\.Values \$key`)
)

func usedValues(t *testing.T, dir string) map[string]bool {
	templates, err := filepath.Glob(filepath.Join(dir, "templates", "*"))
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{}
	for _, path := range templates {
		code := templateComment.ReplaceAllString(read(t, path), "")
		for _, m := range optionalValue.FindAllStringSubmatch(code, -1) {
			used[m[1]+m[2]+"."+m[3]] = true
		}
		for _, m := range dugValue.FindAllStringSubmatch(code, -1) {
			used[m[2]+"."+m[1]] = true
		}
		for _, m := range valueUse.FindAllStringSubmatch(code, -1) {
			for _, name := range strings.Fields(m[1] + m[2]) {
				used[strings.Trim(name, `"`)] = true
			}
		}
	}
	return used
}
