//go:build linux && !portable

package vfs_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"weir/internal/common/base/vfs"
)

// Whether the file system of the temporary folder takes the advice or not, the file must end up the same.
func TestUncachedAppendsKeepContentAndSize(t *testing.T) {
	page, random := os.Getpagesize(), rand.NewChaCha8([32]byte{})
	name := filepath.Join(t.TempDir(), "a")
	f, err := vfs.OS().Open(name, os.O_RDWR|os.O_CREATE, vfs.FileMode)
	must(t, err)
	defer f.Close()
	must(t, os.Rename(name, name+".moved"))
	var want []byte
	for _, size := range []int{2 * page, 1, page - 1, page + 1, page, 3<<20 + 17, 2*page - 18, 300 << 10} {
		data := make([]byte, size)
		_, err := random.Read(data)
		must(t, err)
		isUncached, at := f.AdviseUncached(true), int64(len(want))
		n, err := f.WriteAt(data, at)
		must(t, err)
		want = append(want, data...)
		if isUncached && size > 1<<20 && f.Cached(at+1<<20, 1) {
			t.Errorf("a write of %d bytes has filled the page cache", size)
		}
		got, err := os.ReadFile(name + ".moved")
		must(t, err)
		if n != size || !bytes.Equal(got, want) {
			t.Fatalf("after a write of %d bytes, of which %d counted, the file has %d others", size, n, len(got))
		}
	}
	if f.AdviseUncached(false) {
		t.Error("the advice cannot be withdrawn")
	}
	must(t, f.Sync())
}
