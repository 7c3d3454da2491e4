package compress

import (
	"bytes"
	"io"
	"log/slog"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/snappy"

	"weir/internal/common/base/limit"
)

// repeatedFrame is a zstd frame that claims a window of 1<<windowLog bytes, and inflates to that many blocks of 128 KiB.
func repeatedFrame(windowLog byte, blocks int) []byte {
	frame := []byte{0x28, 0xb5, 0x2f, 0xfd, 0, (windowLog - zstdMinWindowLog) << 3}
	frame = append(frame, bytes.Repeat([]byte{2, 0, 0x10, 'x'}, blocks)...)
	frame[len(frame)-4] |= 1
	return frame
}

func TestWindowOf(t *testing.T) {
	skippable := []byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 0}
	singleSegment := slices.Concat([]byte{0x28, 0xb5, 0x2f, 0xfd, 0xa0, 0, 0, 0, 1}, repeatedFrame(24, 128)[6:])
	for name, c := range map[string]struct {
		codec Codec
		src   []byte
		want  uint64
	}{
		"large window":       {Zstd, repeatedFrame(25, 300), 32 << 20},
		"lowered window":     {Zstd, repeatedFrame(23, 2), 256 << 10},
		"in a later frame":   {Zstd, slices.Concat(repeatedFrame(17, 1), repeatedFrame(25, 1)), 32 << 20},
		"after a skippable":  {Zstd, slices.Concat(skippable, repeatedFrame(24, 1)), 16 << 20},
		"single segment":     {Zstd, singleSegment, 16 << 20},
		"large snappy block": {Snappy, snappy.Encode(nil, make([]byte, 9<<20)), 9 << 20},
	} {
		if got := windowOf(c.codec, c.src); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
		var r Reader
		if _, err := unpack(&r, c.codec, c.src, false); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLargeWindowsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		p.SetBudget(limit.NewSet(time.Now, slog.New(slog.DiscardHandler)), "decompression", 32<<20)
		opened := make(chan *Reader, 3)
		for _, src := range [][]byte{repeatedFrame(25, 300), repeatedFrame(25, 300), repeatedFrame(21, 300)} {
			go func() {
				r, err := p.Open("client", Zstd, src, false)
				if err != nil {
					t.Error(err)
				}
				opened <- r
			}()
			synctest.Wait()
		}
		if len(opened) != 2 || p.large.Status().Reached != 1 || p.ordinary.Status().Reached != 0 {
			t.Errorf("%d are open; large %+v, ordinary %+v", len(opened), p.large.Status(), p.ordinary.Status())
		}
		for range 3 {
			p.Close(<-opened)
		}
		if _, err := p.Open("client", Gzip, []byte("not gzip"), false); err == nil || p.large.Status().Used+p.ordinary.Status().Used != 0 {
			t.Errorf("error %v; large %+v, ordinary %+v", err, p.large.Status(), p.ordinary.Status())
		}
	})
}

// FuzzWindowOf checks that no input makes a Reader allocate much more than it is charged for.
func FuzzWindowOf(f *testing.F) {
	f.Add(byte(Zstd), slices.Concat(repeatedFrame(17, 1), repeatedFrame(24, 1)))
	f.Add(byte(Snappy), snappy.Encode(nil, make([]byte, 1000)))
	f.Fuzz(func(t *testing.T, number byte, src []byte) {
		codec := Codec(number % byte(Zstd+1))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		var r Reader
		if r.Reset(codec, src, true) == nil {
			io.CopyN(io.Discard, &r, 4<<20)
		}
		runtime.ReadMemStats(&after)
		// Frames with growing windows each leave their predecessor's to the collector.
		if got, window := after.TotalAlloc-before.TotalAlloc, windowOf(codec, src); window > maxBlock || got > 16*window+8*readerOverhead {
			t.Errorf("%d bytes allocated for a window of %d", got, window)
		}
	})
}
