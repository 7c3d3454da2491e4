package lint

import "testing"

func TestFolderCycles(t *testing.T) {
	report(t, checkFolderCycles)
	broken{"three folders", map[string]string{
		"internal/node/a/x/x.go": "package x\nimport _ \"weir/internal/node/b\"\n",
		"internal/node/b/b.go":   "package b\nimport _ \"weir/internal/node/c\"\n",
		"internal/node/c/c.go":   "package c\nimport _ \"weir/internal/node/a/y\"\n",
	}, []string{"internal/node/c/c.go:2 folders node/c and node/a depend on each other"}}.
		run(t, checkFolderCycles)
}
