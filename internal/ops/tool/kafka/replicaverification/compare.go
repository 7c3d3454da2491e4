package replicaverification

import (
	"errors"
	"fmt"

	"weir/internal/common/protocol/batch"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// partition is a partition under verification.
type partition struct {
	name     client.Partition
	topicID  [16]byte
	offset   int64 // everything before it has been compared
	replicas []*replica
}

// replica is what a broker has answered for a partition in the last round.
type replica struct {
	broker        int32
	records       []byte // not compared yet; may end inside a batch
	highWatermark int64
	err           error
}

// compare advances the offset over the committed batches that all replicas have sent, and tells of those whose checksums
// differ. The error is for logs that cannot be compared any further: damaged, or with batches that end at different offsets.
func (p *partition) compare(tell func(format string, args ...any)) error {
	entries := make([]batch.Entry, len(p.replicas))
	for len(entries) > 0 {
		for i, r := range p.replicas {
			var err error
			switch entries[i], r.records, err = batch.NextEntry(r.records); {
			case errors.Is(err, batch.ErrShort):
				return nil
			case err != nil:
				return fmt.Errorf("Error in processing replica %d in partition %s at offset %d: %w", r.broker, p.name, p.offset, err) //nolint:staticcheck // Apache Kafka's words
			case entries[i].LastOffset() >= r.highWatermark:
				return nil
			}
		}
		first, last := p.replicas[0].broker, entries[0].LastOffset()
		for i, e := range entries {
			if e.LastOffset() != last {
				return &cli.Failure{
					Text: fmt.Sprintf("partition %s: replica %d's offset %d doesn't match replica %d's offset %d", p.name, first, last, p.replicas[i].broker, e.LastOffset()),
					Hint: "in a compacted topic this need not be damage: its replicas are cleaned at different times", Code: 1,
				}
			}
			if checksum(e) != checksum(entries[0]) {
				tell("partition %s has unmatched checksum at offset %d; replica %d's checksum %d; replica %d's checksum %d",
					p.name, last, first, checksum(entries[0]), p.replicas[i].broker, checksum(e))
			}
		}
		p.offset = last + 1
	}
	return nil
}

// lag is how many records the replica that is furthest ahead has committed and the others have not shown yet.
func (p *partition) lag() int64 {
	var lag int64
	for _, r := range p.replicas {
		lag = max(lag, r.highWatermark-p.offset)
	}
	return lag
}

// checksum is computed from a batch's bytes, so that damage behind an intact header shows.
func checksum(e batch.Entry) uint32 {
	if b, ok := e.Batch(); ok {
		return b.ComputeCRC()
	}
	m, _ := e.Message()
	return m.CRC()
}
