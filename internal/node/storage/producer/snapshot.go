package producer

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// The layout of a snapshot.
const (
	snapshotVersion = 1
	crcAt           = 2
	countAt         = 6 // the CRC covers everything from here on
	headerLen       = 10
	entryLen        = 46
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Encode returns the snapshot of the producers, in the given order. It keeps the last batch of each.
func Encode(producers []*Producer) []byte {
	be := binary.BigEndian
	b := make([]byte, headerLen, headerLen+entryLen*len(producers))
	for _, p := range producers {
		last, _ := p.Last()
		b = be.AppendUint64(b, uint64(p.ID))
		b = be.AppendUint16(b, uint16(p.Epoch))
		b = be.AppendUint32(b, uint32(last.LastSequence))
		b = be.AppendUint64(b, uint64(last.LastOffset))
		b = be.AppendUint32(b, uint32(last.OffsetDelta))
		b = be.AppendUint64(b, uint64(p.TimestampMs))
		b = be.AppendUint32(b, uint32(p.CoordinatorEpoch))
		b = be.AppendUint64(b, uint64(p.TxnStart))
	}
	be.PutUint16(b, snapshotVersion)
	be.PutUint32(b[countAt:], uint32(len(producers)))
	be.PutUint32(b[crcAt:], crc32.Checksum(b[countAt:], castagnoli))
	return b
}

// Decode returns the producers of a snapshot, in its order.
func Decode(b []byte) ([]*Producer, error) {
	if err := checkSnapshot(b); err != nil {
		return nil, fmt.Errorf("corrupt producer snapshot: %w", err)
	}
	be := binary.BigEndian
	producers := make([]*Producer, 0, len(b)/entryLen)
	for b = b[headerLen:]; len(b) > 0; b = b[entryLen:] {
		last := Written{
			LastSequence: int32(be.Uint32(b[10:])),
			LastOffset:   int64(be.Uint64(b[14:])),
			OffsetDelta:  int32(be.Uint32(b[22:])),
			TimestampMs:  int64(be.Uint64(b[26:])),
		}
		p := &Producer{
			ID:               int64(be.Uint64(b)),
			Epoch:            int16(be.Uint16(b[8:])),
			TimestampMs:      last.TimestampMs,
			CoordinatorEpoch: int32(be.Uint32(b[34:])),
			TxnStart:         max(int64(be.Uint64(b[38:])), none),
		}
		if last.LastOffset >= 0 {
			p.recent[0], p.count = last, 1
		}
		producers = append(producers, p)
	}
	return producers, nil
}

func checkSnapshot(b []byte) error {
	be := binary.BigEndian
	if len(b) < headerLen {
		return fmt.Errorf("%d bytes are too few", len(b))
	}
	if v := int16(be.Uint16(b)); v != snapshotVersion {
		return fmt.Errorf("version %d is unknown", v)
	}
	if stored, computed := be.Uint32(b[crcAt:]), crc32.Checksum(b[countAt:], castagnoli); stored != computed {
		return fmt.Errorf("stored CRC %d, computed %d", stored, computed)
	}
	if n := int32(be.Uint32(b[countAt:])); int64(n)*entryLen != int64(len(b)-headerLen) {
		return fmt.Errorf("%d entries do not match a length of %d bytes", n, len(b))
	}
	return nil
}
