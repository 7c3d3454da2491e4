package storage

import (
	"errors"
	"fmt"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

func TestRetryIsRecognizedAfterTheStateWasReloaded(t *testing.T) {
	for name, reload := range map[string]func(*env){
		"restart": func(e *env) { e.reopen(true) },
		"crash after a roll": func(e *env) {
			check(t, errors.Join(e.log.Roll(), e.log.Flush(-1)))
			e.checkpoint()
			e.reopen(false)
		},
		"truncation": func(e *env) {
			check(t, e.log.Roll())
			_, err := e.log.Truncate(e.append(spec{id: 1, seq: 14}).FirstOffset)
			check(t, err)
		},
	} {
		for _, between := range []int{0, 40} {
			t.Run(fmt.Sprint(name, between), func(t *testing.T) {
				e := newEnv(t, func(c *config.Topic) { c.SegmentBytes, c.IndexIntervalBytes = 1000, 200 })
				var originals []Appended
				for i := range int32(7) {
					originals = append(originals, e.append(spec{id: 1, n: 2, seq: 2 * i}))
					for j := range between {
						e.append(spec{id: 2, seq: i*int32(between) + int32(j)})
					}
				}
				reload(e)
				end := e.log.LogEnd()
				for _, i := range []int{5, 2, 3, 4, 6, 0} {
					got := e.append(spec{id: 1, n: 2, seq: 2 * int32(i)})
					// acks=all waits for LastOffset.
					if want := originals[i]; !got.Duplicate || got.FirstOffset != want.FirstOffset || got.LastOffset != want.LastOffset {
						t.Errorf("retry of batch %d: %+v, the original was %+v", i, got, want)
					}
				}
				for _, s := range []spec{{id: 1, n: 2, seq: 2, size: 9}, {id: 1, n: 1, seq: 6}, {id: 1, n: 2, seq: 16}} {
					if _, err := e.tryAppend(s); !errors.Is(err, ErrOutOfOrderSequence) {
						t.Errorf("%+v repeats no batch: %v", s, err)
					}
				}
				if e.log.LogEnd() != end {
					t.Errorf("the log has grown from %d to %d", end, e.log.LogEnd())
				}
			})
		}
	}
}

func TestUnwrittenSequenceIsNoRetry(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{id: 2})
	e.append(spec{id: 1, seq: 1}) // an unknown producer may begin anywhere: sequence 0 was lost on its way
	e.append(spec{id: 3})
	e.append(spec{id: 3, epoch: 1, n: 2})
	e.append(spec{id: 3, epoch: 1, seq: 2})
	e.reopen(true)
	for _, s := range []spec{{id: 1}, {id: 3, epoch: 1}} {
		if got, err := e.tryAppend(s); !errors.Is(err, ErrOutOfOrderSequence) {
			t.Errorf("%+v: %+v, error %v", s, got, err)
		}
	}
}

func TestRetryIsNotJudgedByADamagedBatch(t *testing.T) {
	e, healthy := newEnv(t, nil), newEnv(t, nil)
	for seq := range int32(3) {
		e.append(spec{id: 1, seq: seq})
		healthy.append(spec{id: 1, seq: seq})
	}
	e.reopen(true)
	e.flipBit(firstFile(segment.ExtLog), 8*50) // the producer id of the first batch
	if _, err := e.tryAppend(spec{id: 1}); !errors.As(err, new(*CorruptError)) {
		t.Fatalf("before the repair: %v", err)
	}
	e.repairFrom(healthy)
	if got := e.append(spec{id: 1}); !got.Duplicate || got.FirstOffset != 0 {
		t.Errorf("after the repair: %+v", got)
	}
}

func TestLongSearchForARetryGoesOnAtTheNextAttempt(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 4 << 20 })
	e.append(spec{id: 1})
	e.append(spec{id: 1, seq: 1})
	filler := spec{size: 1 << 19}
	for e.log.Size() < retrySearchBytes*5/4 {
		e.append(filler)
	}
	e.append(spec{id: 1, seq: 2})
	e.reopen(true)
	// The first search is abandoned, and must not hold up that of a later leadership.
	for _, s := range []spec{{id: 1}, {id: 1, seq: 1, leader: 2}} {
		if _, err := e.tryAppend(s); !errors.Is(err, ErrStillSearching) {
			t.Fatalf("first attempt of %+v: %v", s, err)
		}
	}
	if got := e.append(spec{id: 1, seq: 1, leader: 2}); !got.Duplicate || got.FirstOffset != 1 {
		t.Errorf("second attempt: %+v", got)
	}
}

// A Java producer that learns of a new leader goes on there while its requests to the old one have yet to time out.
func TestRetryIsRecognizedBehindTheBatchesOfANewLeader(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 4 << 20 })
	for seq := range int32(5) {
		e.append(spec{id: 1, seq: 1 + seq})
	}
	for seq := int32(6); e.log.Size() < retrySearchBytes*5/4; seq++ { // these need not be read
		e.append(spec{id: 1, seq: seq, leader: 1, size: 1 << 19})
	}
	end := e.log.LogEnd()
	for seq := range int32(5) {
		if got := e.append(spec{id: 1, seq: 1 + seq, leader: 1}); !got.Duplicate || got.FirstOffset != int64(seq) || got.LastOffset != int64(seq) {
			t.Errorf("retry of sequence %d: %+v", 1+seq, got)
		}
	}
	for name, s := range map[string]spec{
		"never stored":            {id: 1, seq: 0, leader: 1},
		"other records":           {id: 1, seq: 2, leader: 1, size: 7},
		"more records":            {id: 1, seq: 2, leader: 1, n: 2},
		"old, but of this leader": {id: 1, seq: 6, leader: 1, size: 1 << 19}, // as in Apache Kafka
	} {
		if got, err := e.tryAppend(s); !errors.Is(err, ErrOutOfOrderSequence) {
			t.Errorf("%s: %+v, error %v", name, got, err)
		}
	}
	if e.log.LogEnd() != end {
		t.Errorf("the log has grown from %d to %d", end, e.log.LogEnd())
	}
}

func TestRetryIsComparedByItsRecords(t *testing.T) {
	// Each letter is a record, and a dash is one that compaction has removed.
	encode := func(codec batch.Codec, level int, values string) []byte {
		b := batch.NewBuilder(batch.Options{Codec: codec, Level: level})
		for i := range len(values) {
			if values[i] != '-' {
				b.AppendAt(int32(i), start.UnixMilli(), nil, []byte{values[i]}, nil)
			}
		}
		return b.Build()
	}
	for name, c := range map[string]struct {
		stored, retry []byte
		duplicate     bool
	}{
		"another codec":            {encode(batch.None, 0, "ab"), encode(batch.Gzip, 1, "ab"), true},
		"another level":            {encode(batch.Gzip, 9, "ab"), encode(batch.Gzip, 1, "ab"), true},
		"compacted":                {encode(batch.None, 0, "-b"), encode(batch.None, 0, "ab"), true},
		"another codec and record": {encode(batch.None, 0, "ab"), encode(batch.Gzip, 1, "ax"), false},
		"compacted, other records": {encode(batch.None, 0, "-b"), encode(batch.None, 0, "bx"), false},
	} {
		e := newEnv(t, nil)
		if _, err := e.log.Append(c.stored, Append{Origin: producer.OriginReplication}); err != nil {
			t.Fatal(err)
		}
		for seq := range int32(5) {
			e.append(spec{id: 1, seq: 2 + seq, leader: 1})
		}
		got, err := e.log.Append(c.retry, Append{LeaderEpoch: 1, Assign: true, Origin: producer.OriginClient})
		if got.Duplicate != c.duplicate || errors.Is(err, ErrOutOfOrderSequence) == c.duplicate {
			t.Errorf("%s: %+v, error %v", name, got, err)
		}
	}
}
