package share

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/node/coordinator/sharestate"
)

// modelStore is a share coordinator that keeps one entry for each offset.
type modelStore struct {
	start   int64
	offsets map[int64]sharestate.Batch
}

func (s *modelStore) write(u sharestate.Update) {
	s.start = max(s.start, u.StartOffset)
	for _, b := range u.Batches {
		for o := b.First; o <= b.Last; o++ {
			if old, ok := s.offsets[o]; !ok || b.Count > old.Count || b.Count == old.Count && b.State > old.State {
				s.offsets[o] = sharestate.Batch{First: o, Last: o, State: b.State, Count: b.Count}
			}
		}
	}
}

func (s *modelStore) read(end int64) sharestate.Result {
	r := sharestate.Result{StartOffset: s.start}
	for o := max(s.start, 0); o < end; o++ {
		if b, ok := s.offsets[o]; ok {
			r.Batches = append(r.Batches, b)
		}
	}
	return r
}

// record is the model of one offset.
type record struct {
	exists    bool
	count     int16
	holder    string
	deadline  int64
	pausedTo  int64
	done      bool
	pending   bool // changed since the last write began
	writing   bool // changed before the write that is not confirmed
	accepted  bool // by an acknowledgement that may not be confirmed
	confirmed bool // its acceptance
}

type world struct {
	*testing.T
	rand     *rand.Rand
	p        *Partition
	limits   Limits
	now      int64
	log      []Batch
	logStart int64
	records  []record
	store    modelStore
	inFlight *sharestate.Update
	delayed  []sharestate.Update // writes that timed out and may still arrive
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{T: t, rand: rand.New(rand.NewPCG(seed, 1)), store: modelStore{start: -1, offsets: map[int64]sharestate.Batch{}}}
	w.limits = Limits{LockMs: 100, Deliveries: int16(2 + w.rand.IntN(6)), Locks: int64(5 + w.rand.IntN(60)), Renew: true}
	if seed%4 == 0 {
		w.limits.Deliveries = 0
	}
	for len(w.records) < 300 {
		if w.rand.IntN(8) == 0 {
			w.records = append(w.records, make([]record, 1+w.rand.IntN(20))...)
		}
		first := int64(len(w.records))
		b := Batch{First: first, Last: first + w.rand.Int64N(maxModelBatch), Skip: w.rand.IntN(6) == 0}
		for range b.Last - first + 1 {
			w.records = append(w.records, record{exists: !b.Skip})
		}
		w.log = append(w.log, b)
	}
	w.load()
	return w
}

const maxModelBatch = 12

// load is a change of leader, which fences the delayed writes.
func (w *world) load() {
	var err error
	if w.p, err = Load(w.store.read(int64(len(w.records))), 0); err != nil {
		w.Fatal(err)
	}
	w.inFlight, w.delayed = nil, nil
	for o := range w.records {
		r, stored := &w.records[o], w.store.offsets[int64(o)]
		done := int64(o) < w.store.start || stored.State != sharestate.Available
		if r.exists && done && !r.done && int64(o) >= w.logStart {
			w.Fatalf("offset %d is stored as finished, but is not", o)
		}
		if r.confirmed && !done {
			w.Fatalf("offset %d returns after a confirmed accept", o)
		}
		*r = record{exists: r.exists, count: stored.Count, done: done, confirmed: r.confirmed}
	}
	w.p.Anchor()
	w.p.SkipTo(w.logStart)
}

func (w *world) member() string { return fmt.Sprint("m", w.rand.IntN(3)) }

func (w *world) fetch(member string) {
	wanted := 1 + w.rand.Int64N(30)
	c := &Claim{Member: member, Records: wanted, Exact: w.rand.IntN(2) == 0, RangeSize: w.rand.Int64N(10)}
	taken := map[int64]bool{}
	for {
		first, last, ok := w.p.Next(c, w.limits)
		from := slices.IndexFunc(w.log, func(b Batch) bool { return b.Last >= first })
		if !ok || from < 0 {
			break
		}
		to := from + 1
		for to < len(w.log) && w.log[to-1].Last < last && w.rand.IntN(10) > 0 {
			to++
		}
		batches := slices.Clone(w.log[from:to])
		w.p.Acquire(c, first, batches, w.limits, w.now)
		for _, b := range batches {
			if b.Taken && taken[b.First] {
				w.Fatalf("batch %d is sent twice", b.First)
			}
			for o := b.First; b.Taken && o <= b.Last; o++ {
				taken[o] = true
			}
		}
	}
	var got int64
	for _, a := range c.Acquired {
		for o := a.First; o <= a.Last; o++ {
			r := &w.records[o]
			if !taken[o] || !r.exists || r.done || r.holder != "" || r.pending || r.writing || o < w.logStart || a.Count != r.count+1 {
				w.Fatalf("offset %d was delivered with count %d in state %+v", o, a.Count, *r)
			}
			if w.now < r.pausedTo {
				w.Fatalf("offset %d was delivered at %d in state %+v", o, w.now, *r)
			}
			r.holder, r.count, r.deadline = member, a.Count, w.now+w.limits.LockMs
			got++
		}
		if a.Count == w.limits.Deliveries && a.Count > 2 && (len(c.Acquired) > 1 || a.First != a.Last) {
			w.Fatalf("a last delivery is not alone: %v", c.Acquired)
		}
	}
	if got != wanted-c.Records || c.Exact && got > wanted || got >= wanted+maxModelBatch {
		w.Fatalf("got %d records of %d, %d left, exact %v", got, wanted, c.Records, c.Exact)
	}
}

func (w *world) settle(r *record, kind int8) {
	r.holder, r.pending = "", true
	isExhausted := w.limits.Deliveries > 0 && r.count >= w.limits.Deliveries
	r.done, r.accepted = kind != Release || isExhausted, kind == Accept
	if r.count > 1 && w.now < r.deadline {
		r.pausedTo = w.now + firstPauseMs
	}
}

// acknowledge sends a range that the member holds, or now and then one that reaches into records that are available.
func (w *world) acknowledge(member string) {
	first := slices.IndexFunc(w.records, func(r record) bool { return r.holder == member && w.rand.IntN(4) == 0 })
	if first < 0 {
		return
	}
	a, valid := Ack{First: int64(first)}, true
	for o := first; o < len(w.records) && (o == first || w.rand.IntN(15) > 0); o++ {
		r := w.records[o]
		if r.holder != member && (r.pending || r.writing || int64(o) < w.logStart || w.rand.IntN(5) > 0) {
			break
		}
		valid = valid && r.holder == member && r.deadline > w.now
		a.Last, a.Types = int64(o), append(a.Types, []int8{Accept, Accept, Accept, Release, Release, Reject, Gap, Renew}[w.rand.IntN(8)])
	}
	if w.rand.IntN(2) == 0 {
		a.Types = a.Types[:1]
	}
	before := slices.Clone(w.p.spans)
	err := Validate([]Ack{a}, true)
	if err == nil {
		_, err = w.p.Acknowledge(member, []Ack{a}, w.limits, w.now)
	}
	if _, refused := errors.AsType[*Error](err); refused == valid || err != nil && !slices.Equal(before, w.p.spans) {
		w.Fatalf("%+v by %s, valid %v: %v", a, member, valid, err)
	}
	for o := a.First; valid && o <= a.Last; o++ {
		if kind := a.Types[min(int(o-a.First), len(a.Types)-1)]; kind == Renew {
			w.records[o].deadline = w.now + w.limits.LockMs
		} else {
			w.settle(&w.records[o], kind)
		}
	}
}

func (w *world) release(ended func(*record) bool) (n int64) {
	for o := range w.records {
		if r := &w.records[o]; r.holder != "" && ended(r) {
			w.settle(r, Release)
			n++
		}
	}
	return n
}

func (w *world) expire() {
	if got, want := w.p.Expire(w.limits, w.now), w.release(func(r *record) bool { return r.deadline <= w.now }); got != want {
		w.Fatalf("%d locks expired, want %d", got, want)
	}
}

// write begins a write, or ends the one in flight: confirmed, applied without a response, delayed, or lost.
func (w *world) write(outcome int) {
	if w.inFlight == nil {
		if !w.p.NeedsWrite() {
			return
		}
		w.inFlight = new(w.p.BeginWrite())
		for o := range w.records {
			r := &w.records[o]
			r.writing, r.pending = r.writing || r.pending, false
		}
		return
	}
	u := *w.inFlight
	w.inFlight = nil
	switch outcome {
	case 1:
		w.store.write(u)
	case 2:
		w.delayed = append(w.delayed, u)
	case 3:
	default:
		w.store.write(u)
		w.p.ConfirmWrite()
		var complete int32
		for o := range w.records {
			r := &w.records[o]
			r.confirmed, r.writing = r.confirmed || r.writing && r.accepted, false
			if int64(o) >= w.store.start && w.store.offsets[int64(o)].State != sharestate.Available {
				complete++
			}
		}
		if complete != u.DeliveryCompleteCount {
			w.Fatalf("%d offsets are stored as complete, the write says %d", complete, u.DeliveryCompleteCount)
		}
	}
}

func (w *world) step() {
	switch n := w.rand.IntN(100); {
	case n < 25:
		w.fetch(w.member())
	case n < 55:
		w.acknowledge(w.member())
	case n < 87:
		w.write(w.rand.IntN(10))
	case n < 92:
		if w.rand.IntN(10) == 0 {
			w.now += 2 * firstPauseMs
		}
		if w.now += w.rand.Int64N(60); w.rand.IntN(4) > 0 {
			w.expire()
		}
	case n < 94:
		member := w.member()
		w.p.ReleaseMember(member, w.limits, w.now)
		w.release(func(r *record) bool { return r.holder == member })
	case n < 98 && len(w.delayed) > 0:
		w.store.write(w.delayed[w.rand.IntN(len(w.delayed))])
	case n == 98:
		w.logStart = min(w.logStart+w.rand.Int64N(15), int64(len(w.records)))
		w.p.SkipTo(w.logStart)
		for o := range w.logStart {
			w.records[o].holder = ""
		}
	case n == 99:
		w.load()
	}
}

func (w *world) checkSpans() {
	next, held := w.p.start, int64(0)
	for i, s := range w.p.spans {
		if s.first != next || s.last < s.first || i > 0 && w.p.spans[i-1].status == s.status {
			w.Fatalf("spans from %d are not contiguous and joined: %+v", w.p.start, w.p.spans)
		}
		if next = s.last + 1; s.state == acquired {
			held += s.size()
		}
		if s.deadline != 0 && s.deadline < w.p.Expiry() {
			w.Fatalf("%+v expires before %d", s, w.p.Expiry())
		}
	}
	if held >= w.limits.Locks+maxModelBatch {
		w.Fatalf("%d locks with a limit of %d", held, w.limits.Locks)
	}
	if !w.p.Continues(w.store.read(0)) {
		w.Fatalf("the partition does not recognize its own start offset %d", w.store.start)
	}
}

func TestPartitionAgreesWithModel(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed)
			for range 600 {
				w.step()
				w.checkSpans()
			}
			// With members that never acknowledge, every record must be delivered up to its limit.
			w.limits.Deliveries = cmp.Or(w.limits.Deliveries, UsualDeliveries)
			for rounds := 0; w.store.start < int64(len(w.records)); rounds++ {
				if rounds > 5000 {
					t.Fatalf("delivery is stuck at %d: %+v", w.p.start, w.p.spans)
				}
				w.fetch("m0")
				w.now += w.limits.LockMs
				w.expire()
				w.write(0)
				w.write(0)
			}
			w.load()
		})
	}
}
