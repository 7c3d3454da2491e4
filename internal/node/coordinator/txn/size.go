package txn

import "weir/internal/node/storage/checkpoint"

// Estimates of memory, without the bytes of strings.
const (
	idBytes        = 256
	partitionBytes = 64 // with its marker
)

// Bytes estimates the memory of a transactional id; nil has none.
func (t *Txn) Bytes() int64 {
	if t == nil {
		return 0
	}
	n := idBytes + len(t.ID)
	for _, p := range t.Partitions {
		n += partitionBytes + len(p.Topic)
	}
	return int64(n)
}

// Bytes estimates the memory of all transactional ids.
func (s *State) Bytes() int64 { return s.bytes }

// InitDemand returns by how much Init would raise Bytes.
func (s *State) InitDemand(id string) int64 {
	if s.Txn(id) != nil {
		return 0
	}
	return (&Txn{ID: id}).Bytes()
}

// AddDemand returns by how much Add would raise Bytes at most.
func (s *State) AddDemand(id string, partitions []checkpoint.TopicPartition) (n int64) {
	t := s.Txn(id)
	for _, p := range partitions {
		if t != nil && !t.has(p) {
			n += int64(partitionBytes + len(p.Topic))
		}
	}
	return n
}
