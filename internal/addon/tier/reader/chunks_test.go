package reader

import (
	"testing"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/common/protocol/batch"
)

func TestCompressedChunksAreDownloadedOnce(t *testing.T) {
	for _, ahead := range []int{0, 8} {
		s := setup{archive: &archive.Options{Compress: true, ChunkBytes: 1000}, change: func(o *Options) { o.ReadAhead = ahead }}
		withRig(t, s, func(t *testing.T, r *rig) {
			l := r.newLog().fill(100)
			l.offload()
			r.delay(time.Millisecond)
			if l.wantAll(0); r.Downloads() != 1 {
				t.Errorf("with a read-ahead of %d, each byte was downloaded %.2f times", ahead, r.Downloads())
			}
		})
	}
}

func TestBatchesReadsAWholeSegment(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog().fill(20)
		l.write(l.options(), 0, 5000)
		var offsets []int64
		check(t, r.reader.Batches(t.Context(), l.fill(20).offload()[0], func(e batch.Entry) error {
			offsets = append(offsets, e.LastOffset())
			return nil
		}))
		if len(offsets) != 41 || offsets[40] != l.Log().LogEnd()-1 {
			t.Errorf("offsets %v", offsets)
		}
	})
}
