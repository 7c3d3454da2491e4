package testnode

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Backdate makes the node's records of a topic look as if they had arrived at an earlier time.
func (n *Node) Backdate(t testing.TB, topic string, arrived time.Time) {
	t.Helper()
	for _, dir := range n.LogDirs {
		files, err := filepath.Glob(filepath.Join(dir, topic+"-[0-9]*", "*.log"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			err := os.Chtimes(file, time.Time{}, arrived)
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // retention may be running
				t.Fatal(err)
			}
		}
	}
}
