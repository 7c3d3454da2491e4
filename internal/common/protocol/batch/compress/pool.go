package compress

import (
	"context"
	"math/bits"
	"sync"

	"weir/internal/common/base/limit"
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
// Large loans have a budget of their own, so that ordinary batches never wait behind them. Idle Readers are kept by
// codec and size, so that a Reader never holds more memory than it is charged for.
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
		Effect: "batches with large compression windows or large records wait for each other",
	})
}

// Open returns a Reader of src, as after Reset. It waits until the budget has room, so the caller must not hold another Reader
// of the pool. The Reader must be given to Close unless there is an error.
func (p *Pool) Open(client string, c Codec, src []byte, brokenLz4 bool) (*Reader, error) {
	return p.OpenWith(client, c, src, brokenLz4, 0)
}

// OpenWith is Open for a caller that will allocate extra bytes of its own. It waits for all of the memory at once.
func (p *Pool) OpenWith(client string, c Codec, src []byte, brokenLz4 bool, extra int) (*Reader, error) {
	if c > Zstd {
		return nil, errCodec
	}
	class := max(bits.Len64(max(windowOf(c, src), 1)-1), minClass)
	loan := loan{client: client, window: 1 << class, home: &p.idle[c][class]}
	p.price(&loan, extra)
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

// Extend raises the extra bytes of a Reader to that many, and reports whether it has. It does not wait, because the
// Reader holds memory that others may be waiting for.
func (p *Pool) Extend(r *Reader, extra int) bool {
	old, larger := r.loan, r.loan
	p.price(&larger, extra)
	var kept int64
	if larger.budget == old.budget {
		kept = old.bytes
	}
	isGranted := larger.budget.AcquireNow(old.client, larger.bytes-kept)
	if isGranted {
		old.budget.Release(old.client, old.bytes-kept)
		r.loan = larger
	}
	return isGranted
}

// price sets the budget and the bytes of a loan.
func (p *Pool) price(l *loan, extra int) {
	l.budget, l.bytes = p.ordinary, int64(l.window+readerOverhead+extra)
	if max(l.window, extra) > ordinaryWindow {
		l.budget = p.large
	}
}

// Cost returns what a lent Reader is charged apart from its extra bytes.
func (r *Reader) Cost() int { return r.loan.window + readerOverhead }

// IsAwaited reports whether others wait for the budget that has lent the Reader.
func (r *Reader) IsAwaited() bool { return r.loan.budget.IsAwaited() }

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
	window int
	bytes  int64 // with the overhead and the extra bytes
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
