package storage

import (
	"bytes"
	"slices"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/storage/segment"
)

func TestReachOfADamagedLog(t *testing.T) {
	pair := func(base int64, epoch int32) []byte {
		builder := batch.NewBuilder(batch.NewOptions())
		builder.Append(1, nil, []byte("a"), nil)
		builder.Append(1, nil, []byte("b"), nil)
		b := builder.Build()
		b.SetBaseOffset(base)
		b.SetLeaderEpoch(epoch)
		return b
	}
	flip := func(b []byte, at int) []byte { b[at] ^= 1; return b }
	const inMagic, inRecords = 16, batch.HeaderLen + 2
	for name, c := range map[string]struct {
		last [][]byte
		want logend.End // zero: unknown
	}{
		"empty last segment":  {nil, logend.End{Epoch: 1, Offset: 2}},
		"damaged records":     {[][]byte{flip(pair(2, 1), inRecords), pair(4, 3)}, logend.End{Epoch: 3, Offset: 6}},
		"damaged length":      {[][]byte{flip(pair(2, 1), headerLength), pair(4, 3)}, logend.End{Epoch: 3, Offset: 6}},
		"raised offset":       {[][]byte{pair(1<<40, 1), pair(4, 3), pair(6, 3)}, logend.End{Epoch: 3, Offset: 8}},
		"raised epoch":        {[][]byte{pair(2, 65), pair(4, 3), pair(6, 3)}, logend.End{Epoch: 3, Offset: 8}},
		"repeated batches":    {[][]byte{pair(2, 1), pair(4, 1), pair(2, 1), pair(4, 1)}, logend.End{Epoch: 1, Offset: 10}},
		"lowered header":      {[][]byte{pair(2, 3), pair(0, 2)}, logend.End{Epoch: 3, Offset: 6}},
		"damaged last batch":  {[][]byte{pair(2, 1), flip(pair(4, 3), inRecords)}, logend.End{Epoch: 3, Offset: 5}},
		"damaged last magic":  {[][]byte{pair(2, 1), flip(pair(4, 3), inMagic)}, logend.End{Epoch: 3, Offset: 5}},
		"lowered last length": {[][]byte{pair(2, 1), flip(pair(4, 3), headerLength+3)}, logend.End{Epoch: 3, Offset: 5}},
		"preallocated":        {[][]byte{pair(2, 1), make([]byte, 500)}, logend.End{Epoch: 1, Offset: 4}},
		"records after zeros": {[][]byte{make([]byte, 500), pair(8, 2)}, logend.End{Epoch: 2, Offset: 10}},
		"two damaged batches": {[][]byte{flip(pair(2, 1), inRecords), flip(pair(4, 1), inRecords)}, logend.End{}},
		"another format":      {[][]byte{bytes.Repeat([]byte{1}, 500)}, logend.End{}},
	} {
		disk := memfs.New()
		for base, raw := range map[int64][]byte{0: pair(0, 1), 2: slices.Concat(c.last...)} {
			if err := vfs.WriteFrom(disk, segment.Path("/", base, segment.ExtLog, ""), bytes.NewReader(raw)); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := MeasureReach(disk, "/"); got != c.want || (err != nil) != (c.want == logend.End{}) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}
