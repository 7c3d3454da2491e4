package producer

import "weir/internal/common/base/meaning"

// ReportKey holds the Report of a topic, or null if the client may not read it.
const ReportKey meaning.Report[*Report] = meaning.ReportProducers

// Report is what a broker tells the tools about the producers of one topic. Unlike the response to DescribeProducers,
// it does not grow with the number of producer ids.
type Report struct {
	// Open has the open transactions by partition. A partition without any is left out.
	Open map[int32][]OpenTransaction `json:"open,omitempty"`
	// Known lists the partitions that Open covers: those with a replica here whose state is complete.
	Known []int32 `json:"known"`
	// Census covers the partitions that the broker leads.
	Census Census `json:"census"`
}

// OpenTransaction is a producer in a transaction, with the fields of DescribeProducers.
type OpenTransaction struct {
	ProducerID       int64 `json:"producerId"`
	Epoch            int16 `json:"epoch"`
	LastSequence     int32 `json:"lastSequence"`
	LastTimestampMs  int64 `json:"lastTimestampMs"`
	CoordinatorEpoch int32 `json:"coordinatorEpoch"`
	StartOffset      int64 `json:"startOffset"`
}

// Census counts producer ids, and tells from a sample how they have been used.
type Census struct {
	IDs int `json:"ids"` // once for each partition that they have written to
	// Producers is a lower bound of the number of different ids.
	Producers int `json:"producers"`
	Sampled   int `json:"sampled"`
	// OneBatch counts the sampled ids that have written only one batch to their partition, outside of transactions.
	OneBatch int `json:"oneBatch"`
}

// Add includes the census of other partitions.
func (c *Census) Add(other Census) {
	c.IDs += other.IDs
	c.Producers = max(c.Producers, other.Producers)
	c.Sampled += other.Sampled
	c.OneBatch += other.OneBatch
}

// AddOpen records the open transactions of a partition.
func (r *Report) AddOpen(partition int32, open []Producer) {
	r.Known = append(r.Known, partition)
	for _, p := range open {
		if r.Open == nil {
			r.Open = map[int32][]OpenTransaction{}
		}
		last, _ := p.Last()
		r.Open[partition] = append(r.Open[partition], OpenTransaction{
			ProducerID: p.ID, Epoch: p.Epoch, LastSequence: last.LastSequence, LastTimestampMs: p.TimestampMs,
			CoordinatorEpoch: p.CoordinatorEpoch, StartOffset: p.TxnStart,
		})
	}
}

// TakeCensus samples at most n producers, and adds their ids to seen, which the partitions of a topic share.
func (s *State) TakeCensus(n int, seen map[int64]bool) Census {
	c := Census{IDs: s.Len()}
	for p := range s.All() {
		if c.Sampled == n {
			break
		}
		c.Sampled++
		seen[p.ID] = true
		last, hasWritten := p.Last()
		isTransactional := p.InTxn() || p.CoordinatorEpoch >= 0
		if hasWritten && last.LastSequence == last.OffsetDelta && !isTransactional {
			c.OneBatch++
		}
	}
	c.Producers = max(c.IDs, len(seen))
	return c
}
