package producer

import (
	"errors"
	"testing"

	"weir/internal/common/protocol/batch"
)

func TestKnownProducerCostsNoAllocation(t *testing.T) {
	build := func(o batch.Options, key, value []byte) batch.Batch {
		b := batch.NewBuilder(o)
		b.Append(1, key, value, nil)
		return b.Build()
	}
	steps := []struct {
		batch  batch.Batch
		origin Origin
	}{
		{build(batch.Options{ProducerID: 1}, nil, nil), OriginReplication},
		{build(batch.Options{ProducerID: 1, BaseSequence: 1, Transactional: true}, nil, nil), OriginClient},
		{build(batch.Options{ProducerID: 1, ProducerEpoch: 1, Transactional: true, Control: true}, make([]byte, 4), make([]byte, 6)),
			OriginCoordinator},
	}
	s, next, aborts := New(Config{}), int64(0), 0
	allocs := testing.AllocsPerRun(1000, func() {
		for _, step := range steps {
			w := Writer{Origin: step.origin}
			if step.origin == OriginClient {
				var err error
				if w.Guard, err = s.Verify(1, 1, 0, true, 0); err != nil {
					t.Fatal(err)
				}
			}
			step.batch.SetBaseOffset(next)
			next++
			if _, duplicate, err := s.Check(step.batch, w); duplicate || err != nil {
				t.Fatal(duplicate, err)
			}
			if err := s.Apply(step.batch, func(Aborted) error { aborts++; return nil }); err != nil {
				t.Fatal(err)
			}
		}
		s.Release(next - 1) // the last marker stays unreleased
	})
	if allocs != 0 || int64(aborts) != next/3 {
		t.Errorf("%v allocations per transaction, %d aborts in %d batches", allocs, aborts, next)
	}
}

func TestGuardOfAReplacedLogIsRefused(t *testing.T) {
	stale, err := New(Config{}).Verify(1, 0, 0, false, 1000)
	if err != nil {
		t.Fatal(err)
	}
	s := New(Config{})
	if _, err := s.Verify(1, 0, 0, false, 1001); err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(batch.Options{ProducerID: 1, Transactional: true})
	b.Append(1, nil, nil, nil)
	if _, _, err := s.Check(b.Build(), Writer{Guard: stale}); !errors.Is(err, ErrInvalidTxnState) {
		t.Errorf("got %v", err)
	}
}

func TestReleaseFreesTheQueueOfAReplay(t *testing.T) {
	const markers = 10_000
	s := New(Config{})
	for offset := range int64(markers) {
		s.txns.ended = append(s.txns.ended, ending{offset: offset, unstable: offset - 1})
	}
	s.Release(markers - 1)
	if first, ok := s.FirstUnstable(); !ok || first != markers-2 {
		t.Errorf("the first unstable offset is %d, %t", first, ok)
	}
	if cap(s.txns.ended) > keptEndings {
		t.Errorf("the queue keeps room for %d markers", cap(s.txns.ended))
	}
}
