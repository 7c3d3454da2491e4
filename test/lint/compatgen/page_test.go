package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The page in the repository is what the comments say now.
func TestPageIsUpToDate(t *testing.T) {
	want, err := page(filepath.Join("..", "..", "..", "internal", "node", "api"))
	if err != nil {
		t.Fatal(err)
	}
	have, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "reference", "protocol.md"))
	if err != nil {
		t.Fatal(err)
	}
	if string(have) != string(want) {
		t.Error("docs/reference/protocol.md is not what the comments in internal/node/api say: run go generate " +
			"./test/lint/compatgen")
	}
	for _, part := range []string{"| 0 | Produce | 0–13 | broker |", "| 11 | JoinGroup | 0–9 | broker |", "- ListTransactions: look-around"} {
		if !strings.Contains(string(want), part) {
			t.Errorf("the page lacks %q", part)
		}
	}
}

func TestNotImplemented(t *testing.T) {
	const comment = "Alpha serves an API.\n\n\tv1  names\n\nNot implemented: racks,\nwhich are ignored.\n\nIt waits.\n"
	if got := notImplemented(comment); got != "racks, which are ignored." {
		t.Errorf("got %q", got)
	}
	if got := notImplemented("Alpha serves an API.\n"); got != "" {
		t.Errorf("got %q for a comment without the paragraph", got)
	}
	if _, err := readDocs(t.TempDir()); err == nil {
		t.Error("a folder without Go files was accepted")
	}
}
