package wire

import (
	"encoding/binary"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
)

// RegionResponse is a response whose records are regions of files. Whoever takes it calls Release exactly once.
type RegionResponse interface {
	Response
	Encode(g *Gather, h Header) error
	HeapSize() int64
	Release()
}

// ShareFetchResponse is a response to ShareFetch v1–v2 that carries records. One without records can be a Message.
type ShareFetchResponse struct {
	Body *kmsg.ShareFetchResponse // its Records fields are ignored
	// Records has one element for each partition of Body, in the order of encoding.
	Records [][]vfs.Region
}

func (*ShareFetchResponse) isResponse() {}

// HeapSize returns the memory that the response takes, decoded and encoded.
func (r *ShareFetchResponse) HeapSize() int64 {
	const partitionSize, rangeSize, regionSize = 256, 64, 96
	n := partitionSize * len(r.Records)
	for i := range r.Body.Topics {
		for j := range r.Body.Topics[i].Partitions {
			n += rangeSize * len(r.Body.Topics[i].Partitions[j].AcquiredRecords)
		}
	}
	for _, regions := range r.Records {
		n += regionSize * len(regions)
	}
	return int64(n)
}

// Release gives back the files of all regions. A second call does nothing.
func (r *ShareFetchResponse) Release() {
	for i, regions := range r.Records {
		for _, region := range regions {
			region.Release()
		}
		r.Records[i] = nil
	}
}

// Encode writes the frame that responds to h into g, which is reset first. The parts alias r.
func (r *ShareFetchResponse) Encode(g *Gather, h Header) error {
	g.Reset()
	g.Buf = appendResponseHeader(g.Buf, h.CorrelationID, h.Key, r.Body.Version)
	e := fetchEncoder{g: g, flexible: true}
	e.int32(r.Body.ThrottleMillis)
	e.int16(r.Body.ErrorCode)
	e.nullableString(r.Body.ErrorMessage)
	e.int32(r.Body.AcquisitionLockTimeoutMillis)
	e.length(len(r.Body.Topics))
	records := r.Records
	for i := range r.Body.Topics {
		t := &r.Body.Topics[i]
		g.Buf = append(g.Buf, t.TopicID[:]...)
		e.length(len(t.Partitions))
		for j := range t.Partitions {
			e.sharePartition(&t.Partitions[j], records[j])
		}
		records = records[len(t.Partitions):]
		e.noTags()
	}
	e.length(len(r.Body.NodeEndpoints))
	for _, n := range r.Body.NodeEndpoints {
		e.int32(n.NodeID)
		e.string(n.Host)
		e.int32(n.Port)
		e.nullableString(n.Rack)
		e.noTags()
	}
	e.noTags()
	if g.Size += int64(len(g.Buf)); g.Size-4 > math.MaxInt32 {
		return ErrTooLarge
	}
	binary.BigEndian.PutUint32(g.Buf, uint32(g.Size-4))
	return nil
}

func (e *fetchEncoder) sharePartition(p *kmsg.ShareFetchResponseTopicPartition, records []vfs.Region) {
	e.int32(p.Partition)
	e.int16(p.ErrorCode)
	e.nullableString(p.ErrorMessage)
	e.int16(p.AcknowledgeErrorCode)
	e.nullableString(p.AcknowledgeErrorMessage)
	e.int32(p.CurrentLeader.LeaderID)
	e.int32(p.CurrentLeader.LeaderEpoch)
	e.noTags()
	e.records(&FetchPartition{Regions: records})
	e.length(len(p.AcquiredRecords))
	for i := range p.AcquiredRecords {
		a := &p.AcquiredRecords[i]
		e.int64(a.FirstOffset)
		e.int64(a.LastOffset)
		e.int16(a.DeliveryCount)
		e.noTags()
	}
	e.noTags()
}

// nullableString is for flexible versions.
func (e *fetchEncoder) nullableString(s *string) {
	if s == nil {
		e.uvarint(0)
	} else {
		e.string(*s)
	}
}
