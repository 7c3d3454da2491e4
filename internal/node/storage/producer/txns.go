package producer

// lateMarginMs is how long after the largest timeout a transaction counts as late.
const lateMarginMs = 5 * 60_000

// node is a producer, linked to its neighbours while its transaction is open.
type node struct {
	Producer
	older, newer *node
}

// transactions finds the first unstable offset in constant time. Batches arrive in offset order, so appending keeps both the
// list of open transactions and the queue of ended ones sorted.
type transactions struct {
	oldest, newest *node
	ended          []ending // not yet released
}

// ending is a marker that ended a transaction.
type ending struct {
	offset int64
	// unstable is the smallest first offset that was open just before the marker. It is the log's first unstable offset
	// while this is the first unreleased marker, because all other unreleased transactions were open then or began later.
	unstable int64
}

func (t *transactions) begin(n *node) {
	if n.older = t.newest; n.older == nil {
		t.oldest = n
	} else {
		n.older.newer = n
	}
	t.newest = n
}

// end closes the transaction that n began at start. It returns the last stable offset for the transaction index.
func (t *transactions) end(n *node, start, markerOffset int64) int64 {
	unstable := start
	if n.older != nil {
		unstable = t.oldest.TxnStart
	}
	t.unlink(n)
	t.ended = append(t.ended, ending{offset: markerOffset, unstable: unstable})
	if t.oldest == nil {
		return markerOffset + 1
	}
	return t.oldest.TxnStart
}

func (t *transactions) unlink(n *node) {
	if n.older == nil {
		t.oldest = n.newer
	} else {
		n.older.newer = n.newer
	}
	if n.newer == nil {
		t.newest = n.older
	} else {
		n.newer.older = n.older
	}
	n.older, n.newer = nil, nil
}

// EndBelow ends, without a marker, the open transactions whose batches are all known to lie below offset.
func (s *State) EndBelow(offset int64) {
	if s.suspended != nil {
		return
	}
	for next := s.txns.oldest; next != nil && next.TxnStart < offset; {
		n := next
		next = n.newer
		if last, ok := n.Last(); ok && last.LastOffset < offset {
			s.txns.unlink(n)
			n.TxnStart = none
		}
	}
}

// Release forgets the ended transactions whose markers are below offset, which is the high watermark or the log start.
func (s *State) Release(offset int64) {
	t := &s.txns
	ended := t.ended
	n := 0
	for n < len(ended) && ended[n].offset < offset {
		n++
	}
	// Moving the rest is done only when it costs no more than the loop above.
	switch rest := ended[n:]; {
	case len(rest) > n:
		t.ended = rest
	case cap(ended) > keptEndings:
		t.ended = append([]ending(nil), rest...)
	default:
		t.ended = append(ended[:0], rest...)
	}
}

// keptEndings is the largest capacity that Release keeps. A replay or a catch-up queues the markers of a whole log.
const keptEndings = 64

// FirstUnstable returns the smallest first offset of the transactions that are open, or ended but not released.
func (s *State) FirstUnstable() (offset int64, ok bool) {
	switch t := &s.txns; {
	case len(t.ended) > 0:
		return t.ended[0].unstable, true
	case t.oldest != nil:
		return t.oldest.TxnStart, true
	case s.suspended != nil:
		return s.suspended.offset, true
	}
	return 0, false
}

// HasLateTransaction reports whether the producer of the oldest open transaction has been silent for longer than any timeout.
func (s *State) HasLateTransaction(nowMs int64) bool {
	p := s.txns.oldest
	return p != nil && p.TimestampMs > 0 && nowMs-p.TimestampMs > s.cfg.MaxTxnTimeoutMs+lateMarginMs
}
