package vfs_test

import (
	"bytes"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
)

func TestWrittenFindsEachChangeThatATruncationKeeps(t *testing.T) {
	const piece, size, cut = 1 << 20, 10 << 20, 5<<20 + 7
	for changed, isLost := range map[int64]bool{0: true, 4 << 20: true, cut - 1: true, size - 1: false} {
		f, err := memfs.New().Open("/a", os.O_RDWR|os.O_CREATE, vfs.FileMode)
		must(t, err)
		var w vfs.Written
		data := bytes.Repeat([]byte{1}, piece)
		for off := int64(0); off < size; off += piece {
			_, err = f.WriteAt(data, off)
			must(t, err)
			w.Add(data, off)
		}
		must(t, w.Check(f))
		_, err = f.WriteAt([]byte{0}, changed)
		must(t, err)
		wantErr(t, w.Check(f), vfs.ErrLostWrite)

		err = w.Truncate(f, cut)
		must(t, f.Truncate(cut))
		if err == nil {
			err = w.Check(f)
		}
		if isLost {
			wantErr(t, err, vfs.ErrLostWrite)
		} else {
			must(t, err)
		}
	}
}

func TestWrittenTakesKnownChecksumsOfAnyLength(t *testing.T) {
	f, err := memfs.New().Open("/a", os.O_RDWR|os.O_CREATE, vfs.FileMode)
	must(t, err)
	var w vfs.Written
	source, off := rand.NewChaCha8([32]byte{}), int64(0)
	random := rand.New(source)
	for range 100 {
		data := make([]byte, random.IntN(1<<random.IntN(21)))
		_, err = source.Read(data)
		must(t, err)
		_, err = f.WriteAt(data, off)
		must(t, err)
		if random.IntN(4) == 0 {
			w.Add(data, off)
		} else {
			w.AddSummed(crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)), off, int64(len(data)))
		}
		off += int64(len(data))
	}
	must(t, w.Check(f))
	_, err = f.WriteAt([]byte("changed"), off/2)
	must(t, err)
	wantErr(t, w.Check(f), vfs.ErrLostWrite)
}
