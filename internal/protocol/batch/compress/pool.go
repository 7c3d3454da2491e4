package compress

import (
	"context"
	"math/bits"
	"sync"

	"weir/internal/base/limit"
)

const (
	// readerOverhead is the memory of a Reader and its user besides the window or block.
	readerOverhead = 1 << 20
	// ordinaryWindow covers the default settings of all clients: lz4 blocks of 4 MiB and zstd windows of 2 MiB.
	ordinaryWindow = 4 << 20
	minClass       = 17 // 128 KiB
	maxClass       = 27 // maxBlock
)

// Pool lends Readers within a budget for their memory. It is safe for concurrent use. The zero value has no budget.
//
// Large windows have a budget of their own, so that ordinary batches never wait behind them. Idle Readers are kept by codec
// and size, so that a Reader never holds more memory than it is charged for.
type Pool struct {
	ordinary, large *limit.Limit
	idle            [Zstd + 1][maxClass + 1]sync.Pool
}

// SetBudget gives ordinary and large windows that many bytes each. It must be called before the pool is used.
func (p *Pool) SetBudget(limits *limit.Set, name string, bytes int64) {
	const setting = "the memory limit"
	p.ordinary = limits.Register(limit.Spec{Name: name + "_bytes", Max: bytes, Setting: setting, Effect: "compressed batches wait for each other"})
	p.large = limits.Register(limit.Spec{
		Name: name + "_large_bytes", Max: bytes, Setting: setting + ", or the producer's compression level",
		Effect: "batches with large compression windows wait for each other",
	})
}

// Open returns a Reader of src, as after Reset. It waits until the budget has room, so the caller must not hold another Reader
// of the pool. The Reader must be given to Close unless there is an error.
func (p *Pool) Open(client string, c Codec, src []byte, brokenLz4 bool) (*Reader, error) {
	if c > Zstd {
		return nil, errCodec
	}
	class := max(bits.Len64(max(windowOf(c, src), 1)-1), minClass)
	loan := loan{budget: p.ordinary, client: client, bytes: 1<<class + readerOverhead, home: &p.idle[c][class]}
	if 1<<class > ordinaryWindow {
		loan.budget = p.large
	}
	// The wait is not cancelled: a producer with acks=0 may close its connection as soon as it has sent.
	if err := loan.budget.Acquire(context.Background(), client, loan.bytes); err != nil {
		return nil, err
	}
	r, ok := loan.home.Get().(*Reader)
	if !ok {
		r = new(Reader)
	}
	r.loan = loan
	if err := r.Reset(c, src, brokenLz4); err != nil {
		p.Close(r)
		return nil, err
	}
	return r, nil
}

// Close takes back a Reader that Open returned.
func (p *Pool) Close(r *Reader) {
	r.Release()
	l := r.loan
	r.loan = loan{}
	l.home.Put(r)
	l.budget.Release(l.client, l.bytes)
}

// loan is what a Reader has taken from its Pool.
type loan struct {
	budget *limit.Limit
	client string
	bytes  int64
	home   *sync.Pool
}

// windowOf returns an upper bound of the window or block that inflating src allocates. It is at most maxBlock.
func windowOf(c Codec, src []byte) uint64 {
	switch c {
	case Snappy:
		return largestSnappyBlock(src)
	case Lz4:
		l := lz4Reader{src: src, broken: true}
		if l.header() != nil {
			return 0
		}
		return uint64(min(l.most, len(src)*lz4MaxRatio))
	case Zstd:
		return largestZstdWindow(src)
	}
	return 0
}
