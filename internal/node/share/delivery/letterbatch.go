package delivery

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/share"
	"weir/internal/node/storage"
)

const (
	// letterBytes bounds what a shipment reads and what it sends, unless a single batch or record is larger.
	letterBytes = 1 << 20
	// recordOverhead is at least what a record takes beyond its key, value and headers, and headerOverhead the same for a header.
	recordOverhead = 32
	headerOverhead = 6
	// maxHeaders bounds the memory for the headers of one record, each of which may take only two bytes in the log.
	maxHeaders = 100_000
)

// Why a dead letter lacks the content that it should have.
const (
	causeTooLarge   = "the record exceeds max.message.bytes or another size limit of the queue"
	causeDeleted    = "the record was deleted or compacted away"
	causeUnreadable = "the record's batch cannot be decoded"
)

// letterBatch is the first letters of a shipment as a record batch.
type letterBatch struct {
	raw     []byte
	letters int

	// Of the letters without their content.
	omitted      int
	firstOmitted int64
	cause        string // of the first
}

func (b *letterBatch) omit(offset int64, cause string) {
	if b.omitted++; b.omitted == 1 {
		b.firstOmitted, b.cause = offset, cause
	}
}

// letterBuilder adds letters to a batch in order, until it is full.
type letterBuilder struct {
	letterBatch
	s        *shipment
	rest     []share.Letter
	out      *batch.Builder
	maxBytes int
	now      int64
}

// build returns a batch with at least the first of the letters.
func (s *shipment) build(letters []share.Letter, copying bool, maxBytes int) (letterBatch, error) {
	b := letterBuilder{s: s, rest: letters, out: batch.NewBuilder(batch.NewOptions()), maxBytes: maxBytes, now: s.q.m.o.Clock.Now().UnixMilli()}
	if copying {
		if err := b.copyRecords(); err != nil {
			return letterBatch{}, err
		}
	}
	for !copying && len(b.rest) > 0 {
		b.add(content{})
	}
	b.raw = b.out.Build()
	return b.letterBatch, nil
}

// copyRecords adds the letters that one read of the log covers.
func (b *letterBuilder) copyRecords() error {
	r := b.s.q.replica
	o := r.Log().Offsets()
	if b.addEmptyBelow(o.LogStart, causeDeleted); len(b.rest) == 0 {
		return nil
	}
	// The records were delivered and so are committed, even if a new leader's high watermark is still below them.
	query := storage.BatchQuery{First: b.rest[0].Offset, Last: b.rest[len(b.rest)-1].Offset, UpTo: o.LogEnd, MaxBytes: letterBytes, MinOne: true}
	if query.First >= query.UpTo { // an unclean election has removed them
		b.addEmptyBelow(query.Last+1, causeDeleted)
		return nil
	}
	read, infos, err := b.s.q.m.logs.ReadBatches(r, r.Status().LeaderEpoch, query, nil)
	if err != nil {
		return err
	}
	defer read.Release()
	if len(infos) == 0 {
		b.addEmptyBelow(query.First+1, causeDeleted)
	}
	var raw []byte
	for _, info := range infos {
		if len(b.rest) > 0 && b.rest[0].Offset <= info.Last && !info.NoData {
			region := read.Regions[0]
			region.Off, region.N = info.Pos, info.Size
			if raw, err = region.AppendTo(raw[:0]); err != nil {
				return err
			}
			b.copyBatch(batch.Entry(raw), info.Last)
		}
		b.addEmptyBelow(info.Last+1, causeDeleted)
	}
	return r.CheckEpoch(b.s.q.epoch.Load()) // a follower's log may have been truncated under the read
}

func (b *letterBuilder) copyBatch(e batch.Entry, last int64) {
	pool := b.s.q.m.o.Buffers
	buffers := pool.Get()
	defer pool.Put(buffers)
	for record, err := range e.Records(buffers) {
		if err != nil {
			b.addEmptyBelow(last+1, causeUnreadable)
			return
		}
		if b.addEmptyBelow(record.Offset, causeDeleted); len(b.rest) == 0 || b.rest[0].Offset > last {
			return
		}
		switch {
		case b.rest[0].Offset != record.Offset:
		case record.Headers.Len() > maxHeaders:
			b.addEmptyBelow(record.Offset+1, causeTooLarge)
		default:
			b.add(content{record.Key, record.Value, record.Headers, e.Codec()})
		}
	}
}

// addEmptyBelow adds the letters below an offset without their content.
func (b *letterBuilder) addEmptyBelow(offset int64, cause string) {
	for len(b.rest) > 0 && b.rest[0].Offset < offset {
		if next := b.rest[0].Offset; b.add(content{}) {
			b.omit(next, cause)
		}
	}
}

// content is what a letter copies from its record, with the codec of that record's batch.
type content struct {
	key, value []byte
	headers    batch.Headers
	codec      batch.Codec
}

// add adds the next letter, or ends the batch if that does not fit. The first letter is always added. If it is too large,
// it is compressed as its source was.
func (b *letterBuilder) add(c content) bool {
	headers := mergeHeaders(c.headers, b.s.headersOf(b.rest[0]))
	size := b.out.RawLen() + recordOverhead + len(c.key) + len(c.value)
	for _, h := range headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	switch {
	case b.letters > 0 && size > min(b.maxBytes, letterBytes):
		b.rest = nil
		return false
	case size > b.maxBytes:
		o := batch.NewOptions()
		o.Codec = c.codec
		b.out.Reset(o)
	}
	b.out.Append(b.now, c.key, c.value, headers)
	b.letters, b.rest = b.letters+1, b.rest[1:]
	return true
}

// mergeHeaders returns a record's headers followed by its letter's. A record that was sent back from a queue loses
// those of its earlier letter.
func mergeHeaders(original batch.Headers, added []batch.Header) []batch.Header {
	merged := make([]batch.Header, 0, original.Len()+len(added))
	for h := range original.All {
		if !slices.ContainsFunc(added, func(a batch.Header) bool { return bytes.Equal(a.Key, h.Key) }) {
			merged = append(merged, h)
		}
	}
	return append(merged, added...)
}

// headersOf returns the headers that Apache Kafka writes, in its order.
func (s *shipment) headersOf(l share.Letter) []batch.Header {
	header := func(name, value string) batch.Header {
		return batch.Header{Key: []byte("__dlq.errors." + name), Value: []byte(value)}
	}
	message := "Offset rejected by client."
	limit := cmp.Or(s.settings.DeliveryLimit, share.UsualDeliveries)
	if l.Cause == share.CauseExhausted || l.Cause == share.CauseUnknown && l.Count >= limit {
		message = "Offset delivery count exceeded the threshold."
	}
	return []batch.Header{
		header("topic", s.q.replica.Topic()),
		header("partition", strconv.Itoa(int(s.q.key.Partition))),
		header("offset", strconv.FormatInt(l.Offset, 10)),
		header("group", s.q.key.Group),
		header("delivery.count", strconv.Itoa(int(l.Count))),
		header("message", message),
	}
}
