package delivery

import (
	"context"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/share"
)

// Request is what a fetch asks for.
type Request struct {
	Arrived    time.Time
	MaxWait    time.Duration
	MinBytes   int
	MaxBytes   int // the first batch may exceed it
	MaxRecords int64
	RangeSize  int64 // see share.Claim
	Exact      bool  // see share.Claim
	All        bool  // return a row for every partition of the session
	Throttled  bool  // acquire nothing and do not wait; new partitions are still loaded, which fixes where the group starts
	// Resolve returns a partition's replica if the client may read it.
	Resolve func(image.PartitionID) (*partition.Replica, error)
}

// Row is one partition's part of a response. The caller releases its regions.
type Row struct {
	ID      image.PartitionID
	Err     error // only without records
	Regions []vfs.Region
	Held    int64 // the memory that Regions keep alive; see wholelog.Held
	claim   share.Claim
	// Where the records were acquired; nil without records.
	queue *queue
	core  *share.Partition
}

// Acquired returns the ranges of offsets that the member has got.
func (r *Row) Acquired() []share.Acquired { return r.claim.Acquired }

// fetch is the state of one request.
type fetch struct {
	Request
	s             *Session
	limits        share.Limits
	readCommitted bool

	rows    []Row
	rowOf   map[*slot]int
	size    int64
	held    int64
	records int64
	full    bool // no further batch fits
	urgent  bool // respond without waiting
	// storeFailed makes the fetch wait although every partition fails, because clients would retry at once.
	storeFailed bool
}

// Fetch acquires records, and waits for them if there are too few.
//
// Partitions take turns: each gets all that the request allows, and the next fetch begins after the last one that was served.
// That is fair over time, and a response that covers few partitions needs few writes when it is acknowledged.
func (s *Session) Fetch(ctx context.Context, q Request) []Row {
	f := &fetch{Request: q, s: s, full: q.Throttled}
	if f.MaxRecords <= 0 || ctx.Err() != nil {
		return nil
	}
	select {
	case <-s.wake: // the slots remember what it was for
	default:
	}
	if f.pass(true); !f.enough() && f.MaxWait > 0 {
		f.awaitRecords(ctx)
	}
	f.confirm(ctx)
	for i := range f.rows {
		row := &f.rows[i]
		for _, region := range row.Regions {
			row.queue.replica.Stats().BytesOut.Add(region.N)
		}
	}
	return f.rows
}

func (f *fetch) awaitRecords(ctx context.Context) {
	s := f.s
	if f.MinBytes > 1 { // the locks on what is acquired run while the fetch waits for more
		f.MaxWait = min(f.MaxWait, f.lockDuration()/4)
	}
	late, stop := clock.After(s.m.o.Clock, f.MaxWait)
	defer stop()
	for !f.enough() && clock.Select(ctx, s.m.o.Clock, late, s.wake, nil) == s.wake {
		f.pass(false)
	}
}

func (f *fetch) lockDuration() time.Duration {
	return time.Duration(f.limits.LockMs) * time.Millisecond
}

func (f *fetch) enough() bool {
	return f.urgent || f.full || f.records >= f.MaxRecords || f.size > 0 && f.size >= int64(f.MinBytes)
}

// pass visits the partitions in turn. After the first one it leaves out those in which nothing has happened.
func (f *fetch) pass(first bool) {
	s := f.s
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settings.refresh(s.m, s.key.group)
	f.limits, f.readCommitted = s.settings.limits(), s.settings.ReadCommitted
	begin, failing := s.turn, 0
	for n := range s.slots {
		i := (begin + n) % len(s.slots)
		sl := s.slots[i]
		if sl.ready.Swap(false) || first {
			before := f.records
			if f.visit(sl); f.records > before {
				s.turn = i + 1
			}
		}
		if sl.failing {
			failing++
		}
	}
	f.urgent = f.urgent || failing == len(s.slots) && !f.storeFailed
}

// visit acquires from one partition, and notes its row if there is something to report.
func (f *fetch) visit(sl *slot) {
	row := Row{ID: sl.id}
	i, listed := f.rowOf[sl]
	if listed {
		row = f.rows[i]
	}
	if len(row.Regions) == 0 { // otherwise the claim goes on after the batches that the response has
		row.claim = share.Claim{Member: f.s.key.member, Exact: f.Exact, RangeSize: f.RangeSize}
	}
	row.Err = f.acquire(sl, &row)
	// An error that the client knows does not end the wait for other partitions.
	f.urgent = f.urgent || row.Err != nil && !sl.failing
	sl.failing, f.storeFailed = row.Err != nil, f.storeFailed || wholelog.Unavailable(row.Err)
	if len(row.Regions) > 0 {
		row.Err = nil // the records are locked for this member, and the next fetch meets the error again
	}
	switch {
	case listed:
		f.rows[i] = row
	case f.All || row.Err != nil || len(row.Regions) > 0:
		if f.rowOf == nil {
			f.rowOf = map[*slot]int{}
		}
		f.rowOf[sl], f.rows = len(f.rows), append(f.rows, row)
	}
}

func (f *fetch) acquire(sl *slot, row *Row) error {
	r, err := f.Resolve(sl.id)
	if q := sl.queue; q != nil && (err != nil || q.replica != r || !q.leads()) {
		sl.detach()
	}
	if err == nil && sl.queue == nil {
		err = f.s.m.attach(sl, f.s.keyOf(sl.id), r)
	}
	wanted := f.MaxRecords - f.records
	if err != nil || wanted <= 0 || f.full {
		return err
	}
	row.claim.Records = wanted
	more, err := sl.queue.acquire(f, sl, row)
	f.records += wanted - row.claim.Records
	if more && len(row.Regions) > 0 {
		f.urgent = true
	} else if more {
		sl.notify()
	}
	return err
}
