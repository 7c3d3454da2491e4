package lint

import (
	"io/fs"
	"regexp"
	"slices"
	"testing"
)

func TestFolderCycles(t *testing.T) {
	report(t, checkFolderCycles)
	broken{"three folders", map[string]string{
		"internal/node/a/x/x.go": "package x\nimport _ \"weir/internal/node/b\"\n",
		"internal/node/b/b.go":   "package b\nimport _ \"weir/internal/node/c\"\n",
		"internal/node/c/c.go":   "package c\nimport _ \"weir/internal/node/a/y\"\n",
	}, []string{"internal/node/c/c.go:2 folders node/c and node/a depend on each other"}}.
		run(t, checkFolderCycles)
}

func TestArchitectureListsEveryFolder(t *testing.T) {
	tr, err := repository()
	if err != nil {
		t.Fatal(err)
	}
	page, err := fs.ReadFile(tr.files, "docs/internals/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z]+/[a-z]+)` \\|").FindAllSubmatch(page, -1) {
		listed = append(listed, "internal/"+string(row[1]))
	}
	slices.Sort(listed)
	present, err := fs.Glob(tr.files, "internal/*/*")
	if err != nil || !slices.Equal(listed, present) {
		t.Errorf("the page lists %v, but the tree has %v (%v)", listed, present, err)
	}
}
