package layout

import (
	"encoding/json"
	"maps"
	"math"
	"slices"

	"weir/internal/addon/tier"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/epoch"
)

// Limits on objects that are read whole.
const (
	MaxManifestBytes = 16 << 20
	MaxIndexBytes    = 256 << 20
)

// Span is where an index is in the object of indexes.
type Span struct {
	Position int64 `json:"position"`
	Size     int64 `json:"size"`
}

// Indexes is a segment's five indexes in the order in which they are stored. The last, of transactions, may be nil.
type Indexes [5]*Span

// Manifest describes the objects of a segment.
type Manifest struct {
	Chunks     Chunks
	Indexes    Indexes
	Compressed bool
	Encryption *Encryption
	// Segment is nil in manifests of the plug-in's earliest versions.
	Segment *tier.Segment
}

// The plug-in rejects a manifest with a field that it does not know, so these structs must not grow.
type manifestJSON struct {
	Version string `json:"version"`
	Chunks  struct {
		Type       string `json:"type"`
		ChunkBytes int64  `json:"originalChunkSize"`
		LogBytes   int64  `json:"originalFileSize"`
		Stored     int64  `json:"transformedChunkSize,omitempty"`
		LastStored *int64 `json:"finalTransformedChunkSize,omitempty"`
		Sizes      []byte `json:"transformedChunks,omitempty"`
	} `json:"chunkIndex"`
	Indexes struct {
		Offset      *Span `json:"offset"`
		Time        *Span `json:"timestamp"`
		Producers   *Span `json:"producerSnapshot"`
		Epochs      *Span `json:"leaderEpoch"`
		Transaction *Span `json:"transaction"`
	} `json:"segmentIndexes"`
	Compressed bool         `json:"compression"`
	Encryption *Encryption  `json:"encryption,omitempty"`
	Segment    *segmentJSON `json:"remoteLogSegmentMetadata,omitempty"`
}

type segmentJSON struct {
	ID struct {
		Partition struct {
			TopicID uuid.UUID `json:"topicId"`
			Name    struct {
				Topic string `json:"topic"`
				Index int32  `json:"partition"`
			} `json:"topicPartition"`
		} `json:"topicIdPartition"`
		Segment uuid.UUID `json:"id"`
	} `json:"remoteLogSegmentId"`
	StartOffset   int64           `json:"startOffset"`
	EndOffset     int64           `json:"endOffset"`
	MaxTimestamp  int64           `json:"maxTimestampMs"`
	Broker        int32           `json:"brokerId"`
	EventTime     int64           `json:"eventTimestampMs"`
	Epochs        map[int32]int64 `json:"segmentLeaderEpochs"`
	TxnIndexEmpty bool            `json:"txnIdxEmpty"`
}

// Encode returns the manifest's JSON.
func (m *Manifest) Encode(z *Zstd) (out []byte, err error) {
	j := manifestJSON{Version: "1", Compressed: m.Compressed, Encryption: m.Encryption}
	c, i := &j.Chunks, &j.Indexes
	c.ChunkBytes, c.LogBytes = m.Chunks.ChunkBytes, m.Chunks.LogBytes
	if m.Chunks.ends == nil {
		c.Type, c.Stored, c.LastStored = "fixed", m.Chunks.stored, &m.Chunks.lastStored
	} else {
		c.Type = "variable"
		if c.Sizes, err = z.Compress(nil, m.Chunks.encodeSizes()); err != nil {
			return nil, err
		}
	}
	i.Offset, i.Time, i.Producers, i.Epochs, i.Transaction = m.Indexes[0], m.Indexes[1], m.Indexes[2], m.Indexes[3], m.Indexes[4]
	if s := m.Segment; s != nil {
		j.Segment = &segmentJSON{StartOffset: s.StartOffset, EndOffset: s.EndOffset, MaxTimestamp: s.MaxTimestamp,
			Broker: s.Broker, EventTime: s.EventTime, Epochs: map[int32]int64{}, TxnIndexEmpty: s.TxnIndexEmpty}
		id := &j.Segment.ID
		id.Segment, id.Partition.TopicID = s.ID, s.Partition.TopicID
		id.Partition.Name.Topic, id.Partition.Name.Index = s.Partition.Topic, s.Partition.Index
		for _, e := range s.Epochs {
			j.Segment.Epochs[e.Epoch] = e.StartOffset
		}
	}
	return json.Marshal(j)
}

// ParseManifest reverses Encode.
func ParseManifest(text []byte, z *Zstd) (*Manifest, error) {
	var j manifestJSON
	if err := json.Unmarshal(text, &j); err != nil {
		return nil, corrupt("the manifest is not the expected JSON: %.200q", err.Error())
	}
	if j.Version != "1" {
		return nil, corrupt("the manifest has version %.20q, and Weir reads version 1", j.Version)
	}
	i := j.Indexes
	m := &Manifest{Indexes: Indexes{i.Offset, i.Time, i.Producers, i.Epochs, i.Transaction}, Compressed: j.Compressed, Encryption: j.Encryption}
	if slices.Contains(m.Indexes[:4], nil) {
		return nil, corrupt("the manifest lacks an index")
	}
	for _, s := range m.Indexes {
		if s != nil && (s.Position < 0 || s.Position > math.MaxInt32 || s.Size < 0 || s.Size > MaxIndexBytes+CipherOverhead) {
			return nil, corrupt("the manifest has an index of %d bytes at %d; the limit is %d bytes", s.Size, s.Position, MaxIndexBytes)
		}
	}
	var err error
	if m.Chunks, err = j.parseChunks(z); err != nil {
		return nil, err
	}
	if s := j.Segment; s != nil {
		p := s.ID.Partition
		m.Segment = &tier.Segment{Partition: tier.Partition{TopicID: p.TopicID, Topic: p.Name.Topic, Index: p.Name.Index}, ID: s.ID.Segment,
			StartOffset: s.StartOffset, EndOffset: s.EndOffset, MaxTimestamp: s.MaxTimestamp, Size: m.Chunks.LogBytes,
			Broker: s.Broker, EventTime: s.EventTime, TxnIndexEmpty: s.TxnIndexEmpty}
		var entries []epoch.Entry
		for _, e := range slices.Sorted(maps.Keys(s.Epochs)) {
			entries = append(entries, epoch.Entry{Epoch: e, StartOffset: s.Epochs[e]})
		}
		m.Segment.Epochs = epoch.Build(entries)
	}
	return m, nil
}

func (j *manifestJSON) parseChunks(z *Zstd) (Chunks, error) {
	in := j.Chunks
	c := Chunks{LogBytes: in.LogBytes, ChunkBytes: in.ChunkBytes}
	switch {
	case c.LogBytes < 0 || c.LogBytes > math.MaxInt32 || c.ChunkBytes < 1 || c.ChunkBytes > math.MaxInt32:
		return c, corrupt("the manifest has a log of %d bytes in chunks of %d", c.LogBytes, c.ChunkBytes)
	case in.Type != "fixed" && in.Type != "variable":
		return c, corrupt("the chunk index has the unknown type %.20q", in.Type)
	case c.LogBytes == 0 || !j.Compressed && j.Encryption == nil: // the object is the log
		return FixedChunks(c.LogBytes, c.ChunkBytes, 0), nil
	case c.Plain(0) > MaxChunkBytes:
		return c, corrupt("its compressed or encrypted chunks have %d bytes, and the limit is %d", c.Plain(0), MaxChunkBytes)
	case in.Type == "fixed":
		if c.stored = in.Stored; in.LastStored != nil {
			c.lastStored = *in.LastStored
		}
		if err := c.checkStored(c.lastStored); err != nil || c.Count() == 1 {
			return c, err
		}
		return c, c.checkStored(c.stored)
	case c.Count() > MaxChunks:
		return c, corrupt("it has %d chunks, and the limit is %d", c.Count(), MaxChunks)
	}
	packed, err := z.Decompress(nil, in.Sizes, 9+4*c.Count())
	if err != nil {
		return c, err
	}
	sizes, err := decodeSizes(packed, c.Count())
	if err != nil {
		return c, err
	}
	for _, size := range sizes {
		if err := c.checkStored(size); err != nil {
			return c, err
		}
	}
	return VariableChunks(c.LogBytes, c.ChunkBytes, sizes), nil
}
