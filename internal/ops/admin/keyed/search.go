package keyed

import (
	"bytes"
	"context"
	"errors"
	"hash/maphash"
	"time"

	"weir/internal/ops/admin/reader"
)

const (
	slowSearch = 3 * time.Second
	maxStrays  = 2 << 20
)

// strays are the keys that have a value in a partition to which Place would not write them. Most topics have none.
// Only a hash of each is kept; a collision would add a needless tombstone.
type strays struct {
	seed       maphash.Seed
	partitions map[uint64][]int32
	forms      forms // of all keys that have a value
}

func (s *strays) add(key []byte, partition int32) {
	sum := maphash.Bytes(s.seed, key)
	s.partitions[sum] = addPartition(s.partitions[sum], partition)
}

func (s *strays) find(key []byte) []int32 { return s.partitions[maphash.Bytes(s.seed, key)] }

// search reads the whole topic.
func (p *Placer) search(ctx context.Context) (*strays, error) {
	if p.OnSlowSearch != nil {
		defer time.AfterFunc(slowSearch, p.OnSlowSearch).Stop()
	}
	found := &strays{seed: maphash.MakeSeed(), partitions: map[uint64][]int32{}}
	visit := func(r *reader.Record) bool {
		if r.Key == nil || r.Value == nil {
			return true
		}
		found.forms.add(r.Key)
		if p.OnlyKey != nil && !bytes.Equal(r.Key, p.OnlyKey) {
			return true
		}
		if home, err := p.Place(ctx, r.Key); err != nil || home != r.Partition { // it has its sample by now
			found.add(r.Key, r.Partition)
		}
		return true
	}
	stream := p.Reader.Stream()
	for more := true; more; {
		var err error
		if more, err = stream.Step(ctx, visit); err != nil {
			return nil, err
		}
		if len(found.partitions) > maxStrays {
			return nil, errors.New("the topic has too many keys outside their partitions; delete one key at a time")
		}
	}
	if err := stream.Err(); err != nil {
		return nil, &UnknownError{err.Error()}
	}
	return found, nil
}
