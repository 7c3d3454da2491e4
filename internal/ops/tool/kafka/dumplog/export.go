package dumplog

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/ops/cli"
)

// exportedPair is the key and value of a record or a header, in the form that weir produce --json reads.
type exportedPair struct {
	Key         json.RawMessage `json:"key,omitempty"`
	KeyBase64   []byte          `json:"keyBase64,omitempty"`
	Value       json.RawMessage `json:"value,omitempty"`
	ValueBase64 []byte          `json:"valueBase64,omitempty"`
}

type exportedRecord struct {
	Offset    int64 `json:"offset"`
	Timestamp int64 `json:"timestamp"`
	exportedPair
	Headers []exportedPair `json:"headers,omitempty"`
}

func exportPair(key, value []byte) (p exportedPair) {
	p.Key, p.KeyBase64 = textOrBytes(key)
	p.Value, p.ValueBase64 = textOrBytes(value)
	return p
}

// textOrBytes returns only one of the two, because a null beside the bytes would read as an edit.
func textOrBytes(b []byte) (json.RawMessage, []byte) {
	if b == nil {
		return json.RawMessage("null"), nil
	}
	quoted, err := jsontext.AppendQuote(nil, b)
	if err != nil { // it is not UTF-8
		return nil, b
	}
	return quoted, nil
}

type txnMarker struct {
	offset int64
	commit bool
}

// exporter reads the files twice, because the outcome of a transaction follows its records.
type exporter struct {
	out                *json.Encoder
	buf                batch.Buffers
	markers            map[int64][]txnMarker // by producer id, in order
	inMetadata         bool
	aborted, undecided int
}

// export prints the records that a read_committed consumer would get, and counts the others.
func (d *dump) export(files []string) error {
	if slices.ContainsFunc(files, func(f string) bool { return filepath.Ext(f) != ".log" || filepath.Dir(f) != filepath.Dir(files[0]) }) {
		return cli.Failf("--json needs .log files of one directory")
	}
	files = slices.Compact(slices.Sorted(slices.Values(files)))
	x := &exporter{out: json.NewEncoder(d.out), markers: map[int64][]txnMarker{}, inMetadata: slices.ContainsFunc(files, isMetadataFile)}
	for _, visit := range []func(batch.Entry) error{x.noteMarker, x.printRecords} {
		for _, path := range files {
			if err := d.visitEntries(path, visit); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
		}
	}
	if x.aborted+x.undecided > 0 {
		d.e.Errorf("Records left out: %d of aborted transactions, and %d of transactions that do not end in these files.", x.aborted, x.undecided)
	}
	return nil
}

func (d *dump) visitEntries(path string, visit func(batch.Entry) error) (err error) {
	s, err := openSegment(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.file.Close()) }()
	for pos := int64(0); pos < s.size && d.ctx.Err() == nil; {
		entry, err := s.at(pos, noLimit)
		if err != nil {
			return err
		}
		if entry == nil || !entry.CheckCRC() {
			return fmt.Errorf("the batch at position %d is incomplete or damaged", pos)
		}
		if err := visit(entry); err != nil {
			return err
		}
		pos += int64(entry.Len())
	}
	return d.ctx.Err()
}

func (x *exporter) noteMarker(entry batch.Entry) error {
	b, ok := entry.Batch()
	if !ok || !b.IsControl() || !b.IsTransactional() {
		return nil
	}
	for r, err := range b.Records(&x.buf) {
		if err != nil {
			return err
		}
		kind, err := records.ControlType(r.Key)
		if err != nil {
			return err
		}
		x.markers[b.ProducerID()] = append(x.markers[b.ProducerID()], txnMarker{r.Offset, kind == records.ControlCommit})
	}
	return nil
}

// admit reports whether a batch of a transaction is committed. Otherwise it counts its records.
func (x *exporter) admit(b batch.Batch) bool {
	markers := x.markers[b.ProducerID()]
	i, _ := slices.BinarySearchFunc(markers, b.LastOffset(), func(m txnMarker, offset int64) int { return cmp.Compare(m.offset, offset) })
	switch {
	case i == len(markers):
		x.undecided += int(b.Count())
	case !markers[i].commit:
		x.aborted += int(b.Count())
	default:
		return true
	}
	return false
}

func (x *exporter) printRecords(entry batch.Entry) error {
	if b, ok := entry.Batch(); ok && (b.IsControl() || b.IsTransactional() && !x.admit(b)) {
		return nil
	}
	for r, err := range entry.Records(&x.buf) {
		if err != nil {
			return err
		}
		line := exportedRecord{Offset: r.Offset, Timestamp: r.Timestamp, exportedPair: exportPair(r.Key, hideCredentials(r, x.inMetadata))}
		for h := range r.Headers.All {
			line.Headers = append(line.Headers, exportPair(h.Key, h.Value))
		}
		if err := x.out.Encode(line); err != nil {
			return err
		}
	}
	return nil
}
