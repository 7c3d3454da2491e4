package batch

import (
	"sync"

	"weir/internal/common/base/pace"
	"weir/internal/common/protocol/batch/compress"
)

// Codec names a compression.
type Codec = compress.Codec

// The codecs, with their numbers in the attributes.
const (
	None   = compress.None
	Gzip   = compress.Gzip
	Snappy = compress.Snappy
	Lz4    = compress.Lz4
	Zstd   = compress.Zstd
)

// LevelDefault asks for Kafka's default level of a codec.
const LevelDefault = compress.LevelDefault

// ParseCodec reads a compression.type other than "producer": none (also uncompressed), gzip, snappy, lz4, zstd.
func ParseCodec(name string) (Codec, bool) { return compress.ParseCodec(name) }

// Buffers holds (de)compressor state and scratch memory for one user at a time: one goroutine, and one
// iteration or call. The zero value works. Reusing it is what makes checking a batch free of allocations.
type Buffers struct {
	win  window
	rec  Record
	turn pace.Turn
	// schemaHeaders are those of the record that an Inspector sees, and heads the parts of a skimmed one.
	schemaHeaders SchemaHeaders
	heads         *heads
	// out is the builder of recompressed and converted batches.
	out *Builder
	// wrap compresses the inside of a wrapper message, msg holds one message of it.
	wrap compress.Writer
	msg  []byte
	// chosen holds the decisions of a Filter.
	chosen selection
}

// Pool lends Buffers. The zero value works; it is safe for concurrent use.
//
// A record that has to be held whole may inflate to MaxRecord out of a few bytes. Its memory comes from the budget of
// Readers too, so a goroutine must not use a second Buffers of the pool while it iterates with one. A nil Pool lends
// new Buffers without any limit.
type Pool struct {
	// Readers bounds the memory of decompression, once it has a budget.
	Readers compress.Pool
	// Turns paces the checks of produced batches. It may be nil.
	Turns *pace.Turns
	// MaxCheckBytes is the most memory that the check of one produced record may take. 0 is no limit.
	MaxCheckBytes int

	p      sync.Pool
	spares spares
}

// Get is GetFor the node's own work.
func (p *Pool) Get() *Buffers { return p.GetFor("") }

// GetFor takes a Buffers out of the pool, or makes one. If it has to wait for memory, the warning names client.
func (p *Pool) GetFor(client string) *Buffers {
	if p == nil {
		return new(Buffers)
	}
	b, ok := p.p.Get().(*Buffers)
	if !ok {
		b = new(Buffers)
	}
	b.win.pool, b.win.client = p, client
	return b
}

// Put gives it back. Nothing obtained through it (records, keys, values) may be used afterwards; batches may.
func (p *Pool) Put(b *Buffers) {
	if p == nil {
		return
	}
	b.chosen, b.schemaHeaders = selection{}, SchemaHeaders{}
	p.p.Put(b)
}

// builder lends the pooled builder, started with o.
func (b *Buffers) builder(o Options) *Builder {
	if b.out == nil {
		b.out = NewBuilder(o)
	} else {
		b.out.Reset(o)
	}
	b.out.pacer = b.win.pacer
	return b.out
}
