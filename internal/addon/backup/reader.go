package backup

import (
	"context"
	"io"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
)

// Reader returns a log as it is to be restored: it ends at RestoredEnd, and has no open transaction. It holds no
// records between calls unless it reads ahead, and returns the same entries for an offset wherever it began.
type Reader struct {
	repository *Repository
	topic      *Topic
	log        Log

	chunk  int64 // the next one to read
	before State // of that chunk
	offset int64 // the next one to return

	ahead []*download // of the next chunks, in order
}

// Piece is the next part of a log.
type Piece struct {
	// Entries are whole batches, or messages in an older format. The log's first may begin below its Start.
	// The caller may change them.
	Entries []byte
	// Gap is set if records are lost here. Entries then holds what takes their place.
	Gap *Gap
}

// Gap describes the records of chunks that cannot be read.
type Gap struct {
	Objects  []*Damage
	From, To int64 // To is the first offset after the gap
	// Aborted lists the earlier transactions whose markers were in the gap. Their outcome is unknown.
	Aborted []Transaction
}

// NewReader returns a reader that begins at the log's start.
func (r *Repository) NewReader(t *Topic, l Log) *Reader {
	return &Reader{repository: r, topic: t, log: l, chunk: l.First, before: State{End: l.Start}, offset: l.Start}
}

// OpenLog returns a reader that begins with the entry that holds an offset, or with the next one.
func (r *Repository) OpenLog(ctx context.Context, t *Topic, l Log, offset int64) (*Reader, error) {
	reader := r.NewReader(t, l)
	reader.offset = max(offset, l.Start)
	if offset >= l.End {
		reader.chunk = l.Next
	}
	if offset < l.FirstEnd {
		return reader, nil
	}
	// A damaged header only makes the reader begin earlier than it could.
	for high := l.Next; reader.chunk+1 < high; {
		middle := reader.chunk + (high-reader.chunk)/2
		h, err := r.readHeader(ctx, chunkKey(t, l, middle))
		if err != nil && AsDamage(err) == nil {
			return nil, err
		}
		if err != nil || h.Before.End > offset {
			high = middle
		} else {
			reader.chunk = middle
			reader.before = h.Before
		}
	}
	return reader, nil
}

// Next returns the next piece, which is in buf, or io.EOF. After another error it can be called again.
func (r *Reader) Next(ctx context.Context, buf *Buffer) (Piece, error) {
	for r.offset < r.log.RestoredEnd() {
		piece, err := r.readPiece(ctx, buf)
		if err != nil {
			return Piece{}, err
		}
		piece.Entries, r.offset = skipEntries(piece.Entries, r.offset)
		if len(piece.Entries) > 0 {
			return piece, nil
		}
	}
	return Piece{}, io.EOF
}

func (r *Reader) readPiece(ctx context.Context, buf *Buffer) (Piece, error) {
	if r.chunk == r.log.Next {
		return Piece{Entries: buildEnding(r.log)}, nil
	}
	h, entries, err := r.readChunk(ctx, buf)
	if err == nil {
		err = r.checkPlace(h)
	}
	if err != nil {
		r.Close() // the next chunk to read may not be the one that follows
	}
	if damage := AsDamage(err); damage != nil {
		return r.crossGap(ctx, damage)
	}
	if err != nil {
		return Piece{}, err
	}
	r.chunk++
	r.before = h.After
	return Piece{Entries: entries}, nil
}

// checkPlace notices a chunk that a second writer has replaced, in a store that ignores conditions.
func (r *Reader) checkPlace(h header) error {
	follows := h.Before.isAt(r.before)
	if r.chunk == r.log.First {
		follows = h.Before.End <= r.log.Start
	}
	ends := h.After.End < r.log.End
	if r.chunk == r.log.Next-1 {
		ends = h.After.isAt(r.log.State)
	}
	if !follows || !ends {
		return &Damage{Key: h.Key, Reason: "it does not fit between its neighbours"}
	}
	return nil
}

// crossGap continues at the next chunk that has a readable header.
func (r *Reader) crossGap(ctx context.Context, damage *Damage) (Piece, error) {
	gap := &Gap{Objects: []*Damage{damage}, From: r.before.End}
	if r.chunk == r.log.First { // a chunk of the tail may end below the log's start
		gap.From = min(gap.From, r.log.FirstEnd-1)
	}
	after := r.log.State
	next := r.chunk + 1
	for ; next < r.log.Next; next++ {
		h, err := r.repository.readHeader(ctx, chunkKey(r.topic, r.log, next))
		if err == nil && (h.Before.End <= gap.From || h.Before.End >= r.log.End) {
			err = &Damage{Key: h.Key, Reason: "it does not fit between its neighbours"}
		}
		if err == nil {
			after = h.Before
			break
		}
		if AsDamage(err) == nil {
			return Piece{}, err
		}
		gap.Objects = append(gap.Objects, AsDamage(err))
	}
	if err := r.repository.checkPresent(ctx, r.topic); err != nil {
		return Piece{}, err
	}
	gap.To = after.End
	gap.Aborted = findEnded(r.before.Open, after.Open)
	// Without a marker, a producer's next commit would also commit records that may have been aborted.
	// The lost markers took as many offsets as these do.
	entries := appendAborts(nil, r.before, gap.Aborted)
	if gap.From+int64(len(gap.Aborted)) < gap.To {
		entries = batch.AppendEmpty(entries, gap.To-1, 1, after.MaxLeaderEpoch)
	}
	r.chunk = next
	r.before = after
	return Piece{Entries: entries, Gap: gap}, nil
}

func findEnded(before, after []Transaction) []Transaction {
	stillOpen := make(map[int64]bool, len(after))
	for _, txn := range after {
		stillOpen[txn.FirstOffset] = true
	}
	var ended []Transaction
	for _, txn := range before {
		if !stillOpen[txn.FirstOffset] {
			ended = append(ended, txn)
		}
	}
	return ended
}

// buildEnding returns what follows the last chunk. Its empty batch is skipped unless the log ends in a hole.
func buildEnding(l Log) []byte {
	entries := batch.AppendEmpty(nil, l.End-1, 1, l.MaxLeaderEpoch)
	return appendAborts(entries, l.State, l.Open)
}

// ListAborts returns the markers that end a log's open transactions.
func ListAborts(at State) (markers []batch.Entry) {
	for i := range at.Open {
		markers = append(markers, appendAborts(nil, at, at.Open[i:i+1]))
		at.End++
	}
	return markers
}

// appendAborts appends a marker for each transaction, from the offset at.End on.
func appendAborts(dst []byte, at State, transactions []Transaction) []byte {
	for i, txn := range transactions {
		o := batch.NewOptions()
		o.BaseOffset = at.End + int64(i)
		o.LeaderEpoch = at.MaxLeaderEpoch
		o.Control = true
		o.Transactional = true
		o.ProducerID = txn.ProducerID
		o.ProducerEpoch = txn.ProducerEpoch
		marker := records.EndTxn{Commit: false}
		builder := batch.NewBuilder(o)
		builder.Append(at.MaxTimestampMs, marker.ControlKey(), marker.ControlValue(), nil)
		dst = append(dst, builder.Build()...)
	}
	return dst
}

// skipEntries drops the entries that end below an offset. It also returns the offset after the others.
func skipEntries(entries []byte, offset int64) (kept []byte, next int64) {
	kept = entries
	next = offset
	for {
		e, rest, err := batch.NextEntry(entries)
		if err != nil { // the end, because a chunk was parsed before it got its checksum
			return kept[:len(kept)-len(entries)], next
		}
		if e.LastOffset() < offset {
			kept = rest
		}
		next = max(next, e.LastOffset()+1)
		entries = rest
	}
}
