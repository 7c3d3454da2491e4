package producer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
)

// Capture is a copy of a State. Unlike a snapshot it keeps all recent batches, and the transactions whose markers are
// not committed yet, so it can stand in for a replay.
type Capture struct {
	producers []capturedProducer
	ended     []capturedEnding
}

// These types are stored with encoding/binary, so a change of their fields changes a file format.
type (
	captureHeader    struct{ Producers, Ended uint32 }
	capturedEnding   struct{ Offset, Unstable int64 }
	capturedProducer struct {
		ID, TimestampMs, TxnStart, EpochStart int64
		CoordinatorEpoch                      int32
		Epoch                                 int16
		Count                                 uint8
		Recent                                [MaxRecent]Written
	}
)

// Capture copies the state, without its verifications.
func (s *State) Capture() Capture {
	c := Capture{producers: make([]capturedProducer, 0, s.Len())}
	for p := range s.All() {
		c.producers = append(c.producers, capturedProducer{
			ID: p.ID, TimestampMs: p.TimestampMs, TxnStart: p.TxnStart, EpochStart: p.epochStart,
			CoordinatorEpoch: p.CoordinatorEpoch, Epoch: p.Epoch, Count: p.count, Recent: p.recent,
		})
	}
	for _, e := range s.txns.ended {
		c.ended = append(c.ended, capturedEnding{Offset: e.offset, Unstable: e.unstable})
	}
	return c
}

// LoadCapture is like Load. As in a replay, no producer expires.
func (s *State) LoadCapture(c Capture) {
	s.Load(nil, 0)
	for _, p := range c.producers {
		s.producers.put(&node{Producer: Producer{
			ID: p.ID, TimestampMs: p.TimestampMs, TxnStart: p.TxnStart, epochStart: p.EpochStart,
			CoordinatorEpoch: p.CoordinatorEpoch, Epoch: p.Epoch, count: min(p.Count, MaxRecent), recent: p.Recent,
		}})
	}
	for _, e := range c.ended {
		s.txns.ended = append(s.txns.ended, ending{offset: e.Offset, unstable: e.Unstable})
	}
	s.finishLoad()
}

// AppendBinary implements encoding.BinaryAppender.
func (c Capture) AppendBinary(b []byte) (_ []byte, err error) {
	slices.SortFunc(c.producers, func(a, b capturedProducer) int { return cmp.Compare(a.ID, b.ID) })
	header := captureHeader{Producers: uint32(len(c.producers)), Ended: uint32(len(c.ended))}
	for _, part := range []any{header, c.producers, c.ended} {
		b, err = binary.Append(b, binary.BigEndian, part)
		if err != nil {
			return nil, err
		}
	}
	return b, nil
}

// DecodeCapture reverses AppendBinary.
func DecodeCapture(b []byte) (Capture, error) {
	var header captureHeader
	n, err := binary.Decode(b, binary.BigEndian, &header)
	if err != nil {
		return Capture{}, err
	}
	b = b[n:]
	producerBytes := int(header.Producers) * binary.Size(capturedProducer{})
	if len(b) != producerBytes+int(header.Ended)*binary.Size(capturedEnding{}) {
		return Capture{}, errors.New("the producer state has the wrong length")
	}
	c := Capture{producers: make([]capturedProducer, header.Producers), ended: make([]capturedEnding, header.Ended)}
	if _, err := binary.Decode(b, binary.BigEndian, c.producers); err != nil {
		return Capture{}, err
	}
	_, err = binary.Decode(b[producerBytes:], binary.BigEndian, c.ended)
	return c, err
}
