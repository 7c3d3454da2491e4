package compat

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/internal/base/platform"
	"weir/internal/base/vfs"
)

// earlierBoot replaces the boot id and inode in a fixture's hint files. A restored node therefore recovers as after a power cut.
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

// adoptHints makes restored directories look as if they had been written in place since the machine booted. It returns false
// on a kernel or file system that cannot identify a boot.
func (c *cluster) adoptHints(t *testing.T) bool {
	for _, dir := range c.dirs() {
		hints, err := filepath.Glob(filepath.Join(dir, ".weir-*"))
		check(t, err)
		for _, path := range hints {
			data, err := os.ReadFile(path)
			check(t, err)
			if filepath.Base(path) == ".weir-extents" {
				c.adoptExtents(t, path, data)
			}
			check(t, os.WriteFile(path, bytes.ReplaceAll(data, []byte(earlierBoot), c.bootSession(t, dir)), 0o644))
		}
	}
	return len(c.bootSession(t, c.broker.LogDirs[0])) > 0
}

// adoptExtents rewrites the identity in the file's header, which exists to expose a copy. It follows format version 2 and not
// the current code, so that a change of the format fails the test.
func (r release) adoptExtents(t *testing.T, path string, data []byte) {
	const identityBytes, crcAt = 16, 28
	info, err := os.Stat(filepath.Join(filepath.Dir(path), "meta.properties"))
	check(t, err)
	identity := sha256.Sum256(fmt.Append(r.bootSession(t, path), platform.ChangeTime(info.Sys().(*syscall.Stat_t))))
	copy(data, identity[:identityBytes])
	binary.BigEndian.PutUint32(data[crcAt:], crc32.ChecksumIEEE(data[:crcAt]))
}
