package dumplog

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"weir/internal/common/protocol/batch"
)

// log prints the title and the batches of a segment, and with a flag that asks for them the records.
func (d *dump) log(path, title string) (err error) {
	limit, err := d.size("max-bytes", noLimit)
	if err != nil {
		return err
	}
	if d.content, err = chooseParser(d.given, isMetadataFile(path)); err != nil {
		return err
	}
	fmt.Fprintln(d.out, title)
	s, err := openSegment(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.file.Close()) }()
	p := recordPrinter{dump: d, path: path, last: -1, skipMeta: d.given.Has("skip-record-metadata")}
	deep := d.content != nil || d.given.Has("deep-iteration")
	progress := d.e.Progress("bytes", min(s.size, int64(limit)))
	defer progress.End()
	pos := int64(0)
	for d.ctx.Err() == nil {
		entry, err := s.at(pos, int64(limit))
		if err != nil {
			return err
		}
		if entry == nil {
			break
		}
		d.batch(entry, pos)
		if deep {
			if err := p.records(entry); err != nil {
				return err
			}
		}
		pos += int64(entry.Len())
		progress.At(pos)
	}
	if d.ctx.Err() != nil {
		return d.ctx.Err()
	}
	if rest := s.size - pos; rest > 0 && limit == noLimit {
		fmt.Fprintf(d.out, "Found %d invalid bytes at the end of %s\n", rest, filepath.Base(path))
	}
	return nil
}

func (d *dump) batch(entry batch.Entry, pos int64) {
	if m, ok := entry.Message(); ok {
		fmt.Fprintf(d.out, "offset: %d position: %d %s: %d size: %d magic: %d compresscodec: %s crc: %d isvalid: %t\n",
			m.Offset(), pos, m.TimestampType(), m.Timestamp(), len(m), m.Magic(), m.Codec(), m.CRC(), m.CheckCRC())
		return
	}
	b := batch.Batch(entry)
	horizon := optional(b.HasDeleteHorizon(), b.BaseTimestamp())
	fmt.Fprintf(d.out, "baseOffset: %d lastOffset: %d count: %d baseSequence: %d lastSequence: %d producerId: %d producerEpoch: %d "+
		"partitionLeaderEpoch: %d isTransactional: %t isControl: %t deleteHorizonMs: %s position: %d %s: %d size: %d magic: %d "+
		"compresscodec: %s crc: %d isvalid: %t\n",
		b.BaseOffset(), b.LastOffset(), b.Count(), b.BaseSequence(), b.LastSequence(), b.ProducerID(), b.ProducerEpoch(),
		b.LeaderEpoch(), b.IsTransactional(), b.IsControl(), horizon, pos, b.TimestampType(), b.MaxTimestamp(), len(b), b.Magic(),
		b.Codec(), b.CRC(), b.CheckCRC())
}

// optional is a number that may be missing, in the form of Apache Kafka's tool.
func optional(there bool, n int64) string {
	if !there {
		return "OptionalLong.empty"
	}
	return fmt.Sprintf("OptionalLong[%d]", n)
}

// recordPrinter prints the records of one segment.
type recordPrinter struct {
	*dump
	path     string
	last     int64 // offset of the record before
	skipMeta bool
	buf      batch.Buffers
}

func (p *recordPrinter) records(entry batch.Entry) error {
	if m, ok := entry.Message(); ok {
		return p.messages(m)
	}
	b := batch.Batch(entry)
	for r, err := range b.Records(&p.buf) {
		if err != nil {
			return err
		}
		p.follow(r.Offset)
		if !p.skipMeta {
			sequence := int32(-1)
			if b.BaseSequence() >= 0 {
				sequence = batch.AddSequence(b.BaseSequence(), r.OffsetDelta)
			}
			fmt.Fprintf(p.out, "| offset: %d %s: %d keySize: %d valueSize: %d sequence: %d headerKeys: [%s]",
				r.Offset, b.TimestampType(), r.Timestamp, length(r.Key), length(r.Value), sequence, headerKeys(r.Headers))
		}
		if b.IsControl() {
			if !p.skipMeta {
				text, err := control(r)
				if err != nil {
					return err
				}
				fmt.Fprint(p.out, " ", text)
			}
		} else if err := p.contents(r); err != nil {
			return err
		}
		fmt.Fprintln(p.out)
	}
	return nil
}

func (p *recordPrinter) messages(m batch.Message) error {
	var failed error
	m.Each(&p.buf, func(inner batch.Message, r batch.Record, err error) bool {
		if err != nil {
			failed = err
			return false
		}
		p.follow(r.Offset)
		if !p.skipMeta {
			fmt.Fprintf(p.out, "| offset: %d %s: %d keySize: %d valueSize: %d isValid: %t crc: %d",
				r.Offset, m.TimestampType(), r.Timestamp, length(r.Key), length(r.Value), inner.CheckCRC(), inner.CRC())
		}
		if failed = p.contents(r); failed == nil {
			fmt.Fprintln(p.out)
		}
		return failed == nil
	})
	return failed
}

// follow notes a hole between the record before and the one at offset.
func (p *recordPrinter) follow(offset int64) {
	if offset != p.last+1 {
		p.found.gap(p.path, p.last, offset)
	}
	p.last = offset
}

// contents prints key and value.
func (p *recordPrinter) contents(r batch.Record) error {
	if p.content == nil {
		return nil
	}
	key, value, err := p.content(r)
	if err != nil {
		return err
	}
	lead := " "
	if p.skipMeta {
		lead = "| "
	}
	if key != nil {
		fmt.Fprintf(p.out, "%skey: %s", lead, *key)
		lead = " "
	}
	if value != nil {
		fmt.Fprintf(p.out, "%spayload: %s", lead, *value)
	}
	return nil
}

// length is the size of a key or value, -1 for null.
func length(b []byte) int {
	if b == nil {
		return -1
	}
	return len(b)
}

func headerKeys(headers batch.Headers) string {
	keys := make([]string, 0, headers.Len())
	for h := range headers.All {
		keys = append(keys, text(h.Key))
	}
	return strings.Join(keys, ",")
}
