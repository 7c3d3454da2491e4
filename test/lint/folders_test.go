package lint

import "testing"

func TestFolderCycles(t *testing.T) {
	report(t, checkFolderCycles)
	broken{"three folders", map[string]string{
		"internal/a/x/x.go": "package x\nimport _ \"weir/internal/b\"\n",
		"internal/b/b.go":   "package b\nimport _ \"weir/internal/c\"\n",
		"internal/c/c.go":   "package c\nimport _ \"weir/internal/a/y\"\n",
	}, []string{"internal/c/c.go:2 folders c and a depend on each other"}}.run(t, checkFolderCycles)
}
