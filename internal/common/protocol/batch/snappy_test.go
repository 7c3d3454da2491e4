package batch

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kerr"
)

// S2 extends snappy with elements that consumers cannot decode. Logs written by earlier releases may hold it.
func TestS2IsRefusedFromProducersAndReadFromLogs(t *testing.T) {
	value := bytes.Repeat([]byte("weir"), 100)
	builder := NewBuilder(NewOptions())
	builder.Append(nowMs, []byte("old"), value, nil)
	builder.Append(nowMs, []byte("new"), value, nil)
	plain := builder.Build()
	block := s2.Encode(nil, plain.RecordBytes()) //nolint:staticcheck // the test needs this format
	frame := binary.BigEndian.AppendUint32([]byte("\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01"), uint32(len(block)))
	for name, prefix := range map[string][]byte{"raw": nil, "xerial": frame} {
		t.Run(name, func(t *testing.T) {
			b := slices.Concat(plain[:HeaderLen], prefix, block)
			binary.BigEndian.PutUint32(b[8:], uint32(len(b)-OverheadLen))
			binary.BigEndian.PutUint16(b[offAttributes:], uint16(Snappy))
			b.setCRC()

			var buf Buffers // shared, as in a pool
			_, err := Validate(b, &Policy{Now: nowMs}, &buf)
			if code, _, _ := verdict(err); code != kerr.UnknownServerError.Code {
				t.Errorf("produce: code %d, error %v", code, err)
			}
			filter := Filter{Keep: func(r *Record) bool { return string(r.Key) == "new" && bytes.Equal(r.Value, value) }}
			if got, err := filter.Apply(Entry(b), &buf); err != nil || got.Read != 2 || got.Kept != 1 {
				t.Errorf("compaction read %d records and kept %d: %v", got.Read, got.Kept, err)
			}
		})
	}
}
