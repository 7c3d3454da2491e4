package compat

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"weir/internal/base/vfs"
	"weir/test/testnode"
)

// A fixture is one node's log directories as the release left them (NAME.zip) and what the release served from them (NAME.txt).
type fixture struct {
	name    string
	dynamic bool // the voter set is in the metadata log
	killed  bool
}

var fixtures = []fixture{
	{name: "static-clean"},
	{name: "static-killed", killed: true},
	{name: "dynamic-clean", dynamic: true},
	{name: "dynamic-killed", dynamic: true, killed: true},
}

const (
	maxInt32       = "2147483647"
	centuryMinutes = "52560000"
	centuryMs      = "3153600000000"
)

// newNode formats a node on which nothing expires, however old the fixture is.
func (f fixture) newNode(t *testing.T, binary string) *testnode.Node {
	return testnode.New(t, testnode.Options{Binary: binary, Dynamic: f.dynamic, LogDirs: 2, Props: map[string]string{
		"log.retention.ms":                      "-1",
		"log.roll.ms":                           centuryMs,
		"log.cleaner.delete.retention.ms":       centuryMs,
		"offsets.retention.minutes":             centuryMinutes,
		"group.consumer.session.timeout.ms":     "1800000",
		"group.consumer.max.session.timeout.ms": "1800000",

		// The limits for transactions cannot exceed 25 days, so the checks are put off instead.
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": maxInt32,
		"transaction.remove.expired.transaction.cleanup.interval.ms":  maxInt32,

		"transaction.max.timeout.ms":           maxInt32,
		"log.cleaner.backoff.ms":               "50",
		"log.index.size.max.bytes":             "4096",
		"offsets.topic.num.partitions":         "2",
		"transaction.state.log.num.partitions": "2",
	}})
}

// restore returns a stopped node with a copy of the fixture's directories.
func (f fixture) restore(t *testing.T, binary string) *testnode.Node {
	n := f.newNode(t, binary)
	for _, dir := range n.LogDirs {
		check(t, os.RemoveAll(dir))
	}
	archive, err := zip.OpenReader(testdata(f.name + ".zip"))
	check(t, err)
	check(t, os.CopyFS(n.Dir, archive), archive.Close())
	return n
}

// earlierBoot replaces the boot id and inode in a fixture's hint files. A restored node therefore recovers as after a power cut.
const earlierBoot = "an earlier boot"

func bootSession(t *testing.T, dir string) []byte {
	id, err := vfs.OS().Session(dir)
	check(t, err)
	return []byte(id)
}

// adoptHints makes restored directories look as if they had been written in place since the machine booted.
func adoptHints(t *testing.T, n *testnode.Node) {
	for _, dir := range n.LogDirs {
		hints, err := filepath.Glob(filepath.Join(dir, ".weir-*"))
		check(t, err)
		for _, path := range hints {
			data, err := os.ReadFile(path)
			check(t, err)
			check(t, os.WriteFile(path, bytes.ReplaceAll(data, []byte(earlierBoot), bootSession(t, dir)), 0o644))
		}
	}
}

// save archives the directories of a stopped node.
func (f fixture) save(t *testing.T, n *testnode.Node) {
	var out bytes.Buffer
	archive, files := zip.NewWriter(&out), os.DirFS(n.Dir)
	for _, dir := range n.LogDirs {
		boot := bootSession(t, dir)
		check(t, fs.WalkDir(files, filepath.Base(dir), func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if entry.IsDir() {
				_, err := archive.Create(path + "/")
				return err
			}
			data, err := fs.ReadFile(files, path)
			check(t, err)
			if bytes.Contains(data, []byte(filepath.Base(n.Dir))) {
				t.Fatalf("%s holds a path of this machine", path)
			}
			if len(boot) > 0 {
				data = bytes.ReplaceAll(data, boot, []byte(earlierBoot))
			}
			w, err := archive.Create(path)
			check(t, err)
			_, err = w.Write(data)
			return err
		}))
	}
	check(t, archive.Close())
	check(t, os.WriteFile(testdata(f.name+".zip"), out.Bytes(), 0o644))
}
