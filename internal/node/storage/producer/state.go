package producer

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/batch"
)

// Config holds the broker settings that the state depends on. Zero means the default.
type Config struct {
	ExpirationMs    int64 // producer.id.expiration.ms
	MaxTxnTimeoutMs int64 // transaction.max.timeout.ms
	// Pool counts the producers and pending verifications of all logs; nil is unlimited.
	Pool *limit.Pool
}

const (
	defaultExpirationMs    = 24 * 3600_000
	defaultMaxTxnTimeoutMs = 15 * 60_000
)

// State is the producers of one log, after the batches that were applied.
type State struct {
	cfg       Config
	producers table
	txns      transactions
	pending   map[int64]verification // by producer id; nil until the first
	lastGuard Guard
	suspended *suspension    // nil if the state is complete
	last      int64          // see LastOffset
	scratch   *batch.Buffers // saves an allocation per marker; nil until the first
	usage     usage
}

// New returns an empty state.
func New(cfg Config) *State {
	cfg.ExpirationMs = cmp.Or(cfg.ExpirationMs, defaultExpirationMs)
	cfg.MaxTxnTimeoutMs = cmp.Or(cfg.MaxTxnTimeoutMs, defaultMaxTxnTimeoutMs)
	return &State{cfg: cfg, last: none}
}

// Load replaces producers and transactions with those of a snapshot; nil empties the state. Verifications stay.
func (s *State) Load(snapshot []*Producer, nowMs int64) {
	s.producers, s.txns, s.last, s.suspended = table{}, transactions{}, none, nil
	for _, p := range snapshot {
		if !s.expired(p, nowMs) {
			s.producers.put(&node{Producer: *p})
		}
	}
	s.finishLoad()
}

// finishLoad links the open transactions of the loaded producers.
func (s *State) finishLoad() {
	var open []*node
	for n := range s.producers.all {
		if n.InTxn() {
			open = append(open, n)
		}
	}
	slices.SortFunc(open, func(a, b *node) int { return cmp.Or(cmp.Compare(a.TxnStart, b.TxnStart), cmp.Compare(a.ID, b.ID)) })
	for _, n := range open {
		s.txns.begin(n)
	}
	s.count()
}

// suspension is a batch that could not be read.
type suspension struct {
	offset int64
	cause  error
}

// Suspend keeps the state as it is until the next Load, because the batch at an offset is unknown. Meanwhile nothing from
// there on is stable, and a leader's batches with a producer id are refused with cause.
func (s *State) Suspend(offset int64, cause error) { s.suspended = &suspension{offset, cause} }

// Suspended reports whether batches are missing from the state.
func (s *State) Suspended() bool { return s.suspended != nil }

// Aborted is an entry for the transaction index.
type Aborted struct {
	ProducerID       int64
	FirstOffset      int64
	LastOffset       int64 // of the marker
	LastStableOffset int64
}

// Apply takes in batches that passed Check and are in the log. It calls index for each transaction that they abort.
// If index fails, Apply stops partway and the caller must restore the state.
func (s *State) Apply(records []byte, index func(Aborted) error) error {
	if s.suspended != nil {
		return nil
	}
	defer s.count()
	for b := range batches(records) {
		e, id := s.classify(b), b.ProducerID()
		n := s.producers.get(id)
		if n == nil {
			n = &node{Producer: unknown(id)}
			s.producers.put(n)
		}
		wasOpen, start := n.InTxn(), n.TxnStart
		n.Producer, s.last = n.after(&e), b.LastOffset()
		s.endVerification(b)
		switch {
		case !wasOpen && n.InTxn():
			s.txns.begin(n)
		case wasOpen && !n.InTxn():
			stable := s.txns.end(n, start, b.LastOffset())
			if e.abort {
				if err := index(Aborted{ProducerID: id, FirstOffset: start, LastOffset: b.LastOffset(), LastStableOffset: stable}); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// Expire forgets the producers and verifications that are afterMs old, and returns the number of those producers.
// Later calls of Load use afterMs too.
func (s *State) Expire(nowMs, afterMs int64) int {
	s.cfg.ExpirationMs = afterMs
	before := s.producers.len()
	s.DropExpired(nowMs)
	pending := len(s.pending)
	maps.DeleteFunc(s.pending, func(_ int64, v verification) bool { return v.startMs <= nowMs-afterMs })
	s.pending = shrink(s.pending, pending)
	s.count()
	s.returnLoans()
	return before - s.producers.len()
}

// DropExpired removes the producers that have expired under the current setting.
func (s *State) DropExpired(nowMs int64) {
	before := len(s.producers.rest)
	for n := range s.producers.all {
		if s.expired(&n.Producer, nowMs) {
			s.producers.remove(n.ID)
		}
	}
	s.producers.rest = shrink(s.producers.rest, before)
	s.count()
}

func (s *State) expired(p *Producer, nowMs int64) bool {
	return !p.InTxn() && p.TimestampMs <= nowMs-s.cfg.ExpirationMs
}

// lookup returns a copy of a producer, with initial values if it is unknown.
func (s *State) lookup(id int64) Producer {
	if n := s.producers.get(id); n != nil {
		return n.Producer
	}
	return unknown(id)
}

// Len is the number of producers.
func (s *State) Len() int { return s.producers.len() }

// LastOffset is the last offset of the newest batch with a producer id that was applied since Load, or -1.
func (s *State) LastOffset() int64 { return s.last }

// All yields the producers in any order. They are read-only, and valid until the state changes.
func (s *State) All() iter.Seq[*Producer] {
	return func(yield func(*Producer) bool) {
		for n := range s.producers.all {
			if !yield(&n.Producer) {
				return
			}
		}
	}
}

// Sorted is All, ordered by id.
func (s *State) Sorted() []*Producer {
	list := slices.AppendSeq(make([]*Producer, 0, s.Len()), s.All())
	slices.SortFunc(list, func(a, b *Producer) int { return cmp.Compare(a.ID, b.ID) })
	return list
}
