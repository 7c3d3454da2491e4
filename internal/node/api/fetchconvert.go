package api

import (
	"errors"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// maxConverted limits a response that is converted down, because that one is held in memory.
const maxConverted = 8 << 20

// convertDown replaces the regions of a partition's row by message sets for old clients.
func (f *fetchState) convertDown(p *fetchPart, got partition.Read) error {
	defer func() { got.Release(); p.row.Regions = nil }()
	// What is converted already, the batches, and their messages, which are up to five times as large.
	if need := f.size + got.Size + min(5*got.Size, got.Size+maxConverted); need > f.reserved {
		if err := f.call.Conn.Reserve(need - f.reserved); err != nil {
			return err
		}
		f.reserved = need
	}
	raw := make([]byte, 0, got.Size)
	var err error
	for _, g := range got.Regions {
		if raw, err = g.AppendTo(raw); err != nil {
			return &storage.DiskError{Dir: p.replica.Log().Dir(), Op: "read for down-conversion", Err: err}
		}
	}
	magic := int8(0)
	if f.req.Version >= 2 {
		magic = 1
	}
	p.replica.Stats().FetchConversions.Add(1)
	buf := f.handler.Buffers.GetFor("a fetch in an old format")
	defer f.handler.Buffers.Put(buf)
	p.row.Bytes, err = f.downConvert(raw, magic, p.offset, buf)
	return err
}

// downConvert converts whole entries while they fit the response, whose first entry always does. It drops a cut one at the end.
func (f *fetchState) downConvert(raw []byte, magic int8, from int64, buf *batch.Buffers) ([]byte, error) {
	dst := make([]byte, 0, len(raw))
	for len(raw) > 0 {
		e, rest, err := batch.NextEntry(raw)
		if errors.Is(err, batch.ErrShort) {
			break
		}
		if err != nil {
			return nil, err
		}
		raw = rest
		if e.LastOffset() < from {
			continue
		}
		before := len(dst)
		if dst, err = batch.DownConvertEntry(dst, e, magic, buf); err != nil {
			return nil, err
		}
		if len(dst) > f.budget && (before > 0 || f.size > 0) {
			f.isExhausted, f.budget = true, before // nothing is left for the other partitions either
			return dst[:before], nil
		}
	}
	return dst, nil
}
