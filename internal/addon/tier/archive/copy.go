package archive

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"math"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/layout"
)

// Data is the content of a segment.
type Data struct {
	// Log is read once, to its end, and must have the segment's Size. Its error fails the copy.
	Log     io.Reader
	Indexes Indexes
}

// Copied is the result of a copy.
type Copied struct {
	Custom []byte // for the copy-finished record; may be nil
	Bytes  int64  // of all objects
}

// Copy stores a segment, and succeeds only if the store holds all of it. After a failure, Delete removes the rest.
// It holds at most three chunks in memory.
func (a *Archive) Copy(ctx context.Context, s *tier.Segment, d Data) (Copied, error) {
	stem, err := a.o.Layout.Stem(s)
	if err != nil {
		return Copied{}, err
	}
	if s.Size < 0 || s.Size > math.MaxInt32 {
		return Copied{}, fmt.Errorf("a segment cannot have %d bytes", s.Size)
	}
	for kind, index := range d.Indexes {
		if len(index) > layout.MaxIndexBytes {
			return Copied{}, fmt.Errorf("the segment's %s file has %d bytes, and the limit is %d", IndexKind(kind).suffix(), len(index), layout.MaxIndexBytes)
		}
	}
	u := &upload{Archive: a, stem: a.o.Prefix + stem}
	d.Log = &sized{r: d.Log, left: s.Size}
	if a.o.Layout == Local {
		err = u.copyFiles(ctx, d)
		return Copied{Bytes: u.bytes}, err
	}
	if err := u.copyChunked(ctx, s, d); err != nil {
		return Copied{}, err
	}
	var custom layout.Custom
	if a.o.RecordBytes {
		custom.Bytes = &u.bytes
	}
	if a.o.RecordPrefix {
		custom.Prefix = &a.o.Prefix
	}
	if a.o.RecordKey {
		custom.Stem = &stem
	}
	return Copied{Custom: custom.Encode(), Bytes: u.bytes}, nil
}

type upload struct {
	*Archive
	stem  string
	bytes int64
}

func (u *upload) put(ctx context.Context, suffix string, body io.Reader) error {
	counted := &counter{r: body}
	n, err := u.store.Put(ctx, u.stem+suffix, counted)
	if err == nil && (n != counted.n || !counted.ended) {
		return fmt.Errorf("%s: the store took only %d bytes", u.stem+suffix, n)
	}
	u.bytes += n
	return err
}

func (u *upload) copyFiles(ctx context.Context, d Data) error {
	if err := u.put(ctx, logSuffix, d.Log); err != nil {
		return err
	}
	for _, kind := range []IndexKind{OffsetIndex, TimeIndex, TxnIndex, LeaderEpochs, ProducerSnapshot} {
		if kind == TxnIndex && len(d.Indexes[kind]) == 0 {
			continue
		}
		if err := u.put(ctx, kind.suffix(), bytes.NewReader(d.Indexes[kind])); err != nil {
			return err
		}
	}
	return nil
}

func (u *upload) copyChunked(ctx context.Context, s *tier.Segment, d Data) (err error) {
	m := &layout.Manifest{Segment: s, Compressed: u.o.Compress && s.Size > 0, Chunks: layout.FixedChunks(s.Size, u.o.ChunkBytes, 0)}
	if m.Compressed && u.o.SkipCompressed {
		buffered := bufio.NewReader(d.Log)
		d.Log, m.Compressed = buffered, !startsCompressed(buffered)
	}
	c := &chunker{log: d.Log, chunks: m.Chunks}
	if u.o.Keys != nil {
		if c.cipher, m.Encryption, err = u.o.Keys.NewCipher(); err != nil {
			return err
		}
		m.Chunks, d.Log = layout.FixedChunks(s.Size, u.o.ChunkBytes, layout.CipherOverhead), c
	}
	if m.Compressed {
		if m.Chunks.Count() > layout.MaxChunks {
			return fmt.Errorf("the segment would have more than %d chunks; raise rsm.config.chunk.size", layout.MaxChunks)
		}
		c.zstd, d.Log = &u.zstd, c
	}
	if err := u.put(ctx, logSuffix, d.Log); err != nil {
		return err
	}
	if m.Compressed {
		m.Chunks = layout.VariableChunks(s.Size, u.o.ChunkBytes, c.sizes)
	}
	var indexes []byte
	for kind, index := range d.Indexes {
		start := len(indexes)
		if c.cipher == nil || len(index) == 0 {
			indexes = append(indexes, index...)
		} else if indexes, err = c.cipher.Encrypt(indexes, index); err != nil {
			return err
		}
		if IndexKind(kind) != TxnIndex || len(index) > 0 {
			m.Indexes[kind] = &layout.Span{Position: int64(start), Size: int64(len(indexes) - start)}
		}
	}
	if err := u.put(ctx, indexesSuffix, bytes.NewReader(indexes)); err != nil {
		return err
	}
	text, err := m.Encode(&u.zstd)
	if err != nil {
		return err
	}
	return u.put(ctx, manifestSuffix, bytes.NewReader(text))
}

// startsCompressed looks at the codec of the first batch. A failed read shows again when the log is copied.
func startsCompressed(log *bufio.Reader) bool {
	const attributes, codecBits = 22, 7
	header, _ := log.Peek(attributes + 1)
	return len(header) > attributes && header[attributes]&codecBits != 0
}

// chunker reads as the log does after compression and encryption.
type chunker struct {
	log    io.Reader
	chunks layout.Chunks
	zstd   *layout.Zstd
	cipher *layout.Cipher

	done                  int64
	sizes                 []int64 // of compressed chunks
	plain, packed, sealed []byte
	unread                []byte
}

func (c *chunker) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		if c.done == c.chunks.Count() {
			return c.log.Read(p) // its end, or why it failed there
		}
		if err := c.transformNext(); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *chunker) transformNext() (err error) {
	if c.plain == nil {
		c.plain = make([]byte, c.chunks.Plain(0))
	}
	chunk := c.plain[:c.chunks.Plain(c.done)]
	if _, err = io.ReadFull(c.log, chunk); err != nil {
		return err
	}
	if c.zstd != nil {
		if c.packed, err = c.zstd.Compress(c.packed[:0], chunk); err != nil {
			return err
		}
		chunk = c.packed
	}
	if c.cipher != nil {
		if c.sealed, err = c.cipher.Encrypt(c.sealed[:0], chunk); err != nil {
			return err
		}
		chunk = c.sealed
	}
	if c.zstd != nil {
		c.sizes = append(c.sizes, int64(len(chunk)))
	}
	c.done, c.unread = c.done+1, chunk
	return nil
}

// sized fails if its source has another size than promised. It repeats an error, which io.ReadFull and bufio may drop once.
type sized struct {
	r    io.Reader
	left int64
	err  error
}

func (s *sized) Read(p []byte) (n int, err error) {
	if s.err != nil {
		return 0, s.err
	}
	n, s.err = s.r.Read(p)
	if s.left -= int64(n); s.left < 0 || s.left > 0 && s.err == io.EOF {
		n, s.err = 0, fmt.Errorf("the log differs from the segment's size by %d bytes", -s.left)
	}
	return n, s.err
}

type counter struct {
	r     io.Reader
	n     int64
	ended bool
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n, c.ended = c.n+int64(n), err == io.EOF
	return n, err
}
