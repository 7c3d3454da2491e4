package keyed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/admin/reader"
	"weir/internal/base/clock"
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
	finding
	count   int                // of the topic's partitions
	holders map[string][]int32 // the partitions in which each key was seen
	whole   map[int32]bool     // the partitions of which every record was seen
	forms   forms              // of the keys that have a value
	// isForeign is set by a record from a producer that is not idempotent. Those of Java and Weir are by default, and
	// those that default to another hash are not.
	isForeign bool
	failure   error // why a partition is missing
}

// conclude sets the finding from the keys that were seen.
func (s *sample) conclude() {
	var seen []sighting
	for key, partitions := range s.holders {
		for _, partition := range partitions {
			seen = append(seen, newSighting(key, partition))
		}
	}
	slices.SortFunc(seen, func(a, b sighting) int { // an order that has nothing to do with time or producer
		return cmp.Or(slices.Compare(a.sums, b.sums), cmp.Compare(a.partition, b.partition))
	})
	switch {
	case len(seen) > 0:
		s.finding = infer(seen, s.count)
	case s.failure == nil:
		s.finding = finding{hashes: []Hash{Murmur2}}
	}
}

// locate returns the partition to which the topic's producers write a key.
func (s *sample) locate(key []byte) (int32, error) {
	if s.isWeak && len(s.hashes) > 0 {
		return s.locateAmongFew(key)
	}
	places, held := s.listPlaces(s.hashes, key), s.holders[string(key)]
	confirmed := slices.DeleteFunc(slices.Clone(held), func(p int32) bool { return !slices.Contains(places, p) })
	switch {
	case len(confirmed) == 1:
		return confirmed[0], nil
	case len(held) == 1 && (len(places) == 0 || s.strays[string(key)]):
		return held[0], nil
	case len(places) == 1:
		return places[0], nil
	}
	return 0, s.explain()
}

// locateAmongFew is locate where each hash may fit by chance. A key stays in its partition only if some hash explains
// all keys as they are. Otherwise the topic may have grown, and its producers then write the key elsewhere.
func (s *sample) locateAmongFew(key []byte) (int32, error) {
	places, held := s.listPlaces(s.hashes, key), s.holders[string(key)]
	isPlausible := s.isForeign || slices.Contains(s.hashes, Murmur2)
	switch {
	case len(s.current) > 0 && len(held) > 0:
		return held[0], nil
	case s.allowsJava(key):
		return Murmur2.Partition(key, s.count), nil
	case isPlausible && len(places) == 1 && (len(held) == 0 || slices.Contains(held, places[0])):
		return places[0], nil
	}
	return 0, s.explain()
}

// allowsJava reports whether a key is placed as in an empty topic: no hash explains the few keys better than Java's,
// and the key is certainly not where one that explains them as well would put it.
func (s *sample) allowsJava(key []byte) bool {
	best := s.current
	if len(best) == 0 {
		best = s.hashes
	}
	java := Murmur2.Partition(key, s.count)
	mayHold := func(p int32) bool { return p != java && !s.whole[p] }
	return !s.isForeign && slices.Contains(best, Murmur2) && !slices.ContainsFunc(s.listPlaces(s.current, key), mayHold)
}

func (s *sample) listPlaces(hashes []Hash, key []byte) []int32 {
	places := make([]int32, 0, 4)
	for _, h := range hashes {
		places = addPartition(places, h.Partition(key, s.count))
	}
	return places
}

func (s *sample) explain() error {
	var names []string
	for _, h := range s.hashes {
		names = append(names, string(h))
	}
	switch {
	case s.failure != nil && (s.isWeak || len(s.holders) == 0):
		return &UnknownError{s.failure.Error()}
	case len(names) == 0:
		return &UnknownError{"the topic's keys follow none of the common hashes"}
	case s.isWeak:
		return &UnknownError{"the topic's keys fit " + strings.Join(names, " and ") + ", but that may be chance"}
	}
	return &UnknownError{"the topic's producers use " + strings.Join(names, " and ") + ", which differ for this key"}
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
		isClear := len(s.hashes) > 0 && !s.isWeak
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
	s := &sample{count: len(rd.Topic.Partitions), holders: map[string][]int32{}, whole: map[int32]bool{}}
	var filled []reader.Extent
	for _, e := range rd.Locate(ctx, rd.Topic.Partitions, reader.Position{}) {
		switch {
		case e.Err != nil:
			s.failure = describeFailure(e.Partition, e.Err)
		case e.Low == e.High:
			s.whole[e.Partition] = true
		default:
			filled = append(filled, e)
		}
	}
	if len(filled) > 0 && !p.MayRead {
		s.failure = errMayNotRead
		return s, nil
	}
	var spans []*reader.Span
	chosen := min(len(filled), maxSampled)
	for i := range chosen {
		e := filled[i*len(filled)/chosen]
		from := max(e.Low, e.High-int64(max(minPartitionOffsets, sampleOffsets/chosen)))
		spans = append(spans, &reader.Span{Partition: e.Partition, Next: from, End: e.High, Bulk: true})
		s.whole[e.Partition] = from == e.Low
	}
	if err := s.read(ctx, &rd, spans); err != nil {
		return nil, err
	}
	s.conclude()
	return s, nil
}

// read notes the keys of the spans. Tombstones count only if there is nothing else, since tools often misplace them.
func (s *sample) read(ctx context.Context, rd *reader.Reader, spans []*reader.Span) error {
	deleted, keyBytes := map[string][]int32{}, 0
	visit := func(_ *reader.Span, r *reader.Record) bool {
		if keyBytes >= maxSampledKeyBytes {
			return false
		}
		if r.Kind.IsControl() || len(r.Key) == 0 { // librdkafka puts an empty key anywhere
			return true
		}
		keys := s.holders
		if r.Value == nil {
			keys = deleted
		} else {
			s.forms.add(r.Key)
		}
		if keys[string(r.Key)] == nil {
			keyBytes += len(r.Key)
		}
		keys[string(r.Key)] = addPartition(keys[string(r.Key)], r.Partition)
		b, isBatch := r.Entry.Batch()
		s.isForeign = s.isForeign || !isBatch || b.ProducerID() < 0
		return true
	}
	for range maxSampleRounds {
		if err := rd.Read(ctx, spans, visit); err != nil {
			return err
		}
	}
	for _, span := range spans {
		if span.Err != nil {
			s.failure = describeFailure(span.Partition, span.Err)
		}
		s.whole[span.Partition] = s.whole[span.Partition] && span.Next >= span.End
	}
	if len(s.holders) == 0 {
		maps.Copy(s.holders, deleted)
	}
	return nil
}

func describeFailure(partition int32, err error) error {
	return fmt.Errorf("partition %d cannot be read (%w)", partition, err)
}
