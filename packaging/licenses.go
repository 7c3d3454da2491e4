package main

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var licenseName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([-_.].*)?$`)

// collectLicenses joins the licences and notices of Go and of every other module that is linked into pkg.
// A module without any is an error.
func collectLicenses(t target, module, pkg string) ([]byte, error) {
	const format = "{{if and .Module (not .Module.Main)}}{{.Module.Path}}@{{.Module.Version}}\t{{.Module.Dir}}\t{{.Dir}}{{end}}"
	list, err := output(module, t.env(), "go", "list", "-deps", "-f", format, pkg)
	if err != nil {
		return nil, err
	}
	goRoot, err := output(module, nil, "go", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	paths := map[string]string{} // by heading
	for line := range strings.Lines("Go\t" + goRoot + "\t" + goRoot + "\n" + list) {
		name, dirs, _ := strings.Cut(strings.TrimSpace(line), "\t")
		root, dir, _ := strings.Cut(dirs, "\t")
		found, err := findLicenses(root, dir)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("%s has no licence file in %s", name, root)
		}
		for _, path := range found {
			paths[name+strings.TrimPrefix(path, root)] = path
		}
	}
	var text bytes.Buffer
	for _, heading := range slices.Sorted(maps.Keys(paths)) {
		data, err := os.ReadFile(paths[heading])
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&text, "===== %s =====\n\n%s\n", heading, data)
	}
	return text.Bytes(), nil
}

// findLicenses searches dir and its parents up to root, because copied code keeps its licence in its own directory.
func findLicenses(root, dir string) (paths []string, err error) {
	for ; strings.HasPrefix(dir, root); dir = filepath.Dir(dir) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !e.IsDir() && licenseName.MatchString(e.Name()) && filepath.Ext(e.Name()) != ".go" {
				paths = append(paths, filepath.Join(dir, e.Name()))
			}
		}
	}
	return paths, nil
}
