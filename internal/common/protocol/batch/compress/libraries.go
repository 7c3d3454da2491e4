package compress

import "io"

// The libraries' types have generic parts, which every package that can reach a Reader or a Writer would compile again.
// These interfaces keep them out of reach.
type (
	zstdDecoder interface {
		io.Reader
		Reset(io.Reader) error
		Close()
	}
	zstdEncoder interface {
		io.WriteCloser
		Reset(io.Writer)
	}
	lz4Compressor interface {
		CompressBlock(src, dst []byte) (int, error)
	}
)
