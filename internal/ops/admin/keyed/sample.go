package keyed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin/reader"
)

const (
	sampleOffsets       = 2048 // of all partitions together
	minPartitionOffsets = 8
	maxSampled          = 200 // partitions
	maxSampleRounds     = 3
	maxSampledKeyBytes  = 4 << 20
	retryDelay          = 200 * time.Millisecond
)

// sample is what the newest records of a topic's partitions show.
type sample struct {
	hashes  []Hash // those that put every key where it was seen, or did so with fewer partitions
	hasKeys bool
	// settled has the partitions of the keys that were seen, if some hash still puts them all there.
	settled map[string][]int32
	isWhole bool  // every record of the topic was seen
	forms   forms // of the keys that have a value
	failure error // why a partition is missing
}

// conclude takes the partitions in which each key was seen, of a topic that has count partitions.
func (s *sample) conclude(holders map[string][]int32, count int) {
	s.hashes, s.hasKeys = nil, len(holders) > 0
	if !s.hasKeys && s.isWhole {
		s.hashes = []Hash{Murmur2}
		return
	}
	for _, h := range Hashes() {
		fitting := count
		for fitting > 0 && !fits(h, holders, fitting) {
			fitting--
		}
		if fitting > 0 {
			s.hashes = append(s.hashes, h)
		}
		if fitting == count {
			s.settled = holders
		}
	}
}

func fits(h Hash, holders map[string][]int32, count int) bool {
	for key, partitions := range holders {
		if len(partitions) > 1 || h.Partition([]byte(key), count) != partitions[0] {
			return false
		}
	}
	return true
}

// locate returns the partition on which all hashes that fit the topic agree.
func (s *sample) locate(key []byte, count int) (int32, error) {
	if held := s.settled[string(key)]; held != nil {
		return held[0], nil
	}
	places := make([]int32, 0, 4)
	for _, h := range s.hashes {
		places = addPartition(places, h.Partition(key, count))
	}
	if len(places) == 1 && (s.hasKeys || s.isWhole) {
		return places[0], nil
	}
	return 0, s.explain()
}

func (s *sample) explain() error {
	var names []string
	for _, h := range s.hashes {
		names = append(names, string(h))
	}
	switch {
	case len(names) == 0:
		return &UnknownError{"the topic's newest keys follow none of the common hashes, " +
			"as when its producers differ or it has just gained partitions"}
	case s.failure != nil:
		return &UnknownError{s.failure.Error()}
	case !s.hasKeys:
		return &UnknownError{"the topic's newest records have no keys, but older ones may"}
	}
	return &UnknownError{"the topic's keys fit " + strings.Join(names, " and ") + ", which differ for this key"}
}

func addPartition(partitions []int32, p int32) []int32 {
	if slices.Contains(partitions, p) {
		return partitions
	}
	return append(partitions, p)
}

// awaitSample waits for partitions that fail only while the others do not show the hash.
func (p *Placer) awaitSample(ctx context.Context) (*sample, error) {
	for began := time.Now(); ; {
		s, err := p.readSample(ctx)
		if err != nil {
			return nil, err
		}
		isClear := s.hasKeys && len(s.hashes) <= 1
		isFinal := s.failure == nil || errors.Is(s.failure, errMayNotRead)
		if isFinal || isClear || time.Since(began) >= p.Reader.RetryFor {
			return s, nil
		}
		clock.Sleep(ctx, clock.System{}, retryDelay)
		if err := p.Reader.Reload(ctx); err != nil {
			return nil, err
		}
	}
}

func (p *Placer) readSample(ctx context.Context) (*sample, error) {
	rd := *p.Reader
	rd.RetryFor = 0
	s := &sample{hashes: Hashes()}
	var filled []reader.Extent
	for _, e := range rd.Locate(ctx, rd.Topic.Partitions, reader.Position{}) {
		switch {
		case e.Err != nil:
			s.failure = describeFailure(e.Partition, e.Err)
		case e.Low < e.High:
			filled = append(filled, e)
		}
	}
	if len(filled) > 0 && !p.MayRead {
		s.failure = errMayNotRead
		return s, nil
	}
	var spans []*reader.Span
	chosen := min(len(filled), maxSampled)
	s.isWhole = chosen == len(filled)
	for i := range chosen {
		e := filled[i*len(filled)/chosen]
		from := max(e.Low, e.High-int64(max(minPartitionOffsets, sampleOffsets/chosen)))
		spans = append(spans, &reader.Span{Partition: e.Partition, Next: from, End: e.High, Bulk: true})
		s.isWhole = s.isWhole && from == e.Low
	}
	holders, err := s.read(ctx, &rd, spans)
	if err != nil {
		return nil, err
	}
	s.conclude(holders, len(rd.Topic.Partitions))
	return s, nil
}

// read returns the partitions of the keys in the spans. Tombstones count only if there is nothing else, since tools
// often misplace them.
func (s *sample) read(ctx context.Context, rd *reader.Reader, spans []*reader.Span) (map[string][]int32, error) {
	holders, deleted, keyBytes := map[string][]int32{}, map[string][]int32{}, 0
	visit := func(_ *reader.Span, r *reader.Record) bool {
		if keyBytes >= maxSampledKeyBytes {
			return false
		}
		if r.Kind.IsControl() || len(r.Key) == 0 { // librdkafka puts an empty key anywhere
			return true
		}
		keys := holders
		if r.Value == nil {
			keys = deleted
		} else {
			s.forms.add(r.Key)
		}
		if keys[string(r.Key)] == nil {
			keyBytes += len(r.Key)
		}
		keys[string(r.Key)] = addPartition(keys[string(r.Key)], r.Partition)
		return true
	}
	for range maxSampleRounds {
		if err := rd.Read(ctx, spans, visit); err != nil {
			return nil, err
		}
	}
	for _, span := range spans {
		if span.Err != nil {
			s.failure = describeFailure(span.Partition, span.Err)
		}
		s.isWhole = s.isWhole && span.Next >= span.End
	}
	s.isWhole = s.isWhole && s.failure == nil
	if len(holders) == 0 {
		return deleted, nil
	}
	return holders, nil
}

func describeFailure(partition int32, err error) error {
	return fmt.Errorf("partition %d cannot be read (%w)", partition, err)
}
