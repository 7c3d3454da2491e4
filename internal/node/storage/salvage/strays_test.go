package salvage

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
)

func TestFindStraysListsFoldersWithoutANote(t *testing.T) {
	disk := memfs.New()
	stray := func(dir, id string) string { return dir + "/t-0." + strings.Repeat(id, 32) + "-stray" }
	for path, size := range map[string]int{
		"/d/t-0/0.log":                            1,
		stray("/d", "a") + "/0.log":               10,
		stray("/d", "a") + "/5.log":               20,
		stray("/e", "b") + "/0.log":               100,
		stray("/d", "c") + "/" + noteFile:         1,
		stray("/d", "d") + "/" + evidenceNoteFile: 1,
		stray("/d", "e"):                          1,
	} {
		check(t, disk.MkdirAll(filepath.Dir(path), 0o755))
		check(t, vfs.WriteFileAtomic(disk, path, make([]byte, size)))
	}
	got, err := FindStrays(disk, []string{"/d", "/e"})
	check(t, err)
	want := StrayReport{Total: 2, Bytes: 130, Folders: []Stray{{stray("/e", "b"), 100}, {stray("/d", "a"), 30}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
