// Package install is the command weir install-tools: it gives the binary the names of Apache Kafka's tools, as links.
package install

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"weir/internal/ops/cli"
)

// Taken are names in the folder that belong to something else. Nothing was changed.
type Taken struct{ Paths []string }

func (t *Taken) Error() string {
	return fmt.Sprintf("not ours, and left alone: %s; nothing was linked", strings.Join(t.Paths, ", "))
}

// Links makes kafka-NAME and kafka-NAME.sh in dir lead to the program exe, for each of the tools. Links to another
// Weir are renewed; everything else that has such a name is refused before anything is done. It returns how many links
// are new.
func Links(dir, exe string, tools []string) (made int, err error) {
	missing, old, taken := classify(dir, exe, tools)
	if len(taken.Paths) > 0 {
		return 0, taken
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return 0, err
	}
	for _, path := range old {
		if err := os.Remove(path); err != nil {
			return made, err
		}
	}
	for _, path := range append(missing, old...) {
		if err := os.Symlink(exe, path); err != nil {
			return made, err
		}
		made++
	}
	return made, nil
}

// IsTaken reports whether one of a tool's names in dir belongs to something else.
func IsTaken(dir, exe, tool string) bool {
	_, _, taken := classify(dir, exe, []string{tool})
	return len(taken.Paths) > 0
}

func classify(dir, exe string, tools []string) (missing, old []string, taken *Taken) {
	taken = &Taken{}
	for _, tool := range tools {
		for _, name := range []string{cli.ProgramName(tool), cli.ProgramName(tool) + ".sh"} {
			path := filepath.Join(dir, name)
			target, err := os.Readlink(path)
			switch {
			case errors.Is(err, fs.ErrNotExist):
				missing = append(missing, path)
			case err != nil || filepath.Base(target) != filepath.Base(exe):
				taken.Paths = append(taken.Paths, path)
			case target != exe:
				old = append(old, path)
			}
		}
	}
	return missing, old, taken
}

// OnPath says whether a shell looks for programs in dir.
func OnPath(dir string) bool {
	for _, p := range filepath.SplitList(os.Getenv("PATH")) {
		if a, err := os.Stat(p); err == nil {
			if b, err := os.Stat(dir); err == nil && os.SameFile(a, b) {
				return true
			}
		}
	}
	return false
}
