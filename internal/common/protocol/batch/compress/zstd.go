package compress

import (
	"bytes"
	"fmt"
	"math/bits"

	"github.com/klauspost/compress/zstd"
)

// A zstd frame's header claims a window, which decoders allocate at once: 9 bytes can ask for 128 MiB. Real frames of high levels
// claim that too, whatever they hold. So the frame's blocks are walked first, which is cheap, to see how much they can inflate to;
// a window beyond that is never used, and the claim is lowered before the decoder sees it.
const (
	// maxWindow is the largest window that is accepted after lowering.
	maxWindow = 32 << 20
	// keepWindow is the largest window whose decoder is worth keeping in a pool: that of level 19.
	keepWindow = 8 << 20

	zstdMaxBlock         = 128 << 10
	zstdWindowDescriptor = 5 // its place in a frame that has one
	zstdMinWindowLog     = 10
	zstdHeaderMax        = 4 + 14 // magic, and at most: descriptor, window, dictionary id, content size
)

// zstdSource is a frame whose header is replaced.
type zstdSource struct {
	head [zstdHeaderMax]byte
	left []byte // of head
	tail bytes.Reader
}

// reset prepares src, and lowers the window of its first frame.
func (z *zstdSource) reset(src []byte) error {
	z.left = nil
	z.tail.Reset(src)
	f, ok := readZstdFrame(src)
	if !ok {
		return nil // the decoder finds what is wrong
	}
	if f.lowered < f.window {
		n := copy(z.head[:], src[:f.headerLen])
		z.head[zstdWindowDescriptor] = byte(bits.Len64(f.lowered-1)-zstdMinWindowLog) << 3
		z.left = z.head[:n]
		z.tail.Reset(src[n:])
	}
	if f.lowered > maxWindow {
		return fmt.Errorf("compress: zstd window of %d bytes is more than %d", f.lowered, maxWindow)
	}
	return nil
}

// largestZstdWindow returns the largest window that a Reader allocates for the frames of src.
func largestZstdWindow(src []byte) (largest uint64) {
	f, ok := readZstdFrame(src)
	for f.window = f.lowered; ok && f.window <= maxWindow; f, ok = readZstdFrame(f.rest) {
		largest = max(largest, f.window)
	}
	return largest
}

// zstdFrame is what the headers of a frame and of its blocks say.
type zstdFrame struct {
	headerLen int
	window    uint64 // as claimed
	lowered   uint64 // a power of two that holds all of the frame, if that is less than window; else window
	rest      []byte // after the frame
}

// readZstdFrame walks the frame at the start of src. It returns false if there is no valid header.
func readZstdFrame(src []byte) (f zstdFrame, ok bool) {
	var h zstd.Header
	if h.Decode(src) != nil {
		return f, false
	}
	f.headerLen, f.rest = h.HeaderSize, src[h.HeaderSize:]
	skip := func(n uint64) { f.rest = f.rest[min(n, uint64(len(f.rest))):] }
	if h.Skippable {
		skip(uint64(h.SkippableSize))
		return f, true
	}
	var most uint64 // that the blocks inflate to
	for last := false; !last && len(f.rest) >= 3; {
		head := uint64(f.rest[0]) | uint64(f.rest[1])<<8 | uint64(f.rest[2])<<16
		size := head >> 3
		switch last = head&1 != 0; head >> 1 & 3 {
		case 0: // stored
			most += size
		case 1: // one byte repeated
			most += size
			size = 1
		default:
			most += zstdMaxBlock
		}
		skip(3 + size)
	}
	if h.HasCheckSum {
		skip(4)
	}
	if h.SingleSegment {
		f.window, f.lowered = h.FrameContentSize, h.FrameContentSize
	} else {
		f.window, f.lowered = h.WindowSize, min(h.WindowSize, 1<<bits.Len64(max(most, zstdMaxBlock)-1))
	}
	return f, true
}

func (z *zstdSource) Read(p []byte) (int, error) {
	if len(z.left) > 0 {
		n := copy(p, z.left)
		z.left = z.left[n:]
		return n, nil
	}
	return z.tail.Read(p)
}
