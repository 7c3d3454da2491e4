package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// This test reads the templates as text, so that it needs no Helm. test/root/packaging renders them with the same values.
func TestReleasedChartValuesRemain(t *testing.T) {
	const chart = "packaging/helm/weir"
	for _, r := range releases {
		if !r.hasFormat3() {
			continue
		}
		if r.generating() {
			dir := filepath.Join(r.source(t, chart), chart)
			r.record(t, map[string]facts{"chart.txt": chartValues(t, dir)})
			values, err := os.ReadFile(filepath.Join(dir, "values.yaml"))
			check(t, err, os.WriteFile(r.testdata("values.yaml"), values, 0o644))
		}
		r.expectOffered(t, map[string]facts{"chart.txt": chartValues(t, "../../../"+chart)})
	}
}

// chartValues lists the names and types of the values that a chart declares and that its templates use.
func chartValues(t *testing.T, dir string) (f facts) {
	text, err := os.ReadFile(filepath.Join(dir, "values.yaml"))
	var declared map[string]any
	check(t, err, yaml.Unmarshal(text, &declared))
	f.addValues("", declared, usedValues(t, dir))
	return f
}

func (f *facts) addValues(prefix string, values map[string]any, used map[string]bool) {
	for key, value := range values {
		name := prefix + key
		children, isMap := value.(map[string]any)
		switch _, isList := value.([]any); {
		case !used[name] || usesEach(name, children, used):
			f.addValues(name+".", children, used)
		case isMap:
			f.addf("%s map", name)
		case isList:
			f.addf("%s list", name)
		default:
			f.addf("%s %T", name, value)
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
	valueUse = regexp.MustCompile(`(?:\.Values|\$values)\.([\w.]+)|range \$key := list ([^}]+)\}\}\s*\{\{- with get \$\.Values \$key`)
)

func usedValues(t *testing.T, dir string) map[string]bool {
	templates, err := filepath.Glob(filepath.Join(dir, "templates", "*"))
	check(t, err)
	used := map[string]bool{}
	for _, path := range templates {
		text, err := os.ReadFile(path)
		check(t, err)
		code := templateComment.ReplaceAllString(string(text), "")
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
