package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
)

// earlierBoot replaces the boot id and inode in a fixture's hint files.
const earlierBoot = "an earlier boot"

// bootSession returns the name of this boot that the release stores.
func (r release) bootSession(t *testing.T, path string) []byte {
	id, err := vfs.OS().Session(path)
	check(t, err)
	names := strings.Split(id, "\n")
	if r.hasFormat4() {
		return []byte(names[0])
	}
	return []byte(names[len(names)-1])
}

// adoptHints makes restored directories look as if they had been written in place since the machine booted.
func (c *cluster) adoptHints(t *testing.T) {
	for _, dir := range c.dirs() {
		hints, err := filepath.Glob(filepath.Join(dir, ".weir-*"))
		check(t, err)
		for _, path := range hints {
			data, err := os.ReadFile(path)
			check(t, err)
			check(t, os.WriteFile(path, bytes.ReplaceAll(data, []byte(earlierBoot), c.bootSession(t, dir)), 0o644))
		}
	}
}
