package reader

import (
	"cmp"
	"context"

	"weir/internal/ops/admin"
)

// Held is an open transaction, behind which a reader of committed records waits.
type Held struct {
	Topic     string
	Partition int32
	Offset    int64
}

// FindHeld returns the open transactions that hide records from the reader. It leaves out a partition that fails,
// because reading it reports that.
func (rd *Reader) FindHeld(ctx context.Context, partitions []admin.Partition) []Held {
	if !rd.Committed {
		return nil
	}
	written := rd.uncommittedEnds(ctx, partitions) // first, because both rise
	stable := rd.offsets(ctx, partitions, admin.LastStable)
	var held []Held
	for _, p := range partitions {
		w, s := written[p.Name()], stable[p.Name()]
		if w.Err == nil && s.Err == nil && s.At < w.At {
			held = append(held, Held{p.Topic, p.ID, s.At})
		}
	}
	return held
}

// uncommittedEnds returns the high watermarks, which a reader of committed records does not otherwise see.
func (rd *Reader) uncommittedEnds(ctx context.Context, partitions []admin.Partition) offsets {
	return (&Reader{Client: rd.Client}).offsets(ctx, partitions, admin.HighWatermark)
}

// passOpenTransactions moves the positions of extents beyond their last stable offsets, if that is where from lies.
func (rd *Reader) passOpenTransactions(ctx context.Context, ps []admin.Partition, from Position, extents []Extent) {
	for i, e := range (&Reader{Client: rd.Client}).Locate(ctx, ps, from) {
		extents[i].At, extents[i].Err = e.At, cmp.Or(extents[i].Err, e.Err)
	}
}

// reportHeld tells a follower, once, of each transaction that has been open since the call before.
func (s *Stream) reportHeld(ctx context.Context) {
	waiting := s.filter(func(p *part) bool { return p.located && p.failing.IsZero() && !p.pending() })
	isHeld := map[Held]bool{}
	for _, held := range s.lookup.FindHeld(ctx, describe(waiting)) {
		isHeld[held] = true
	}
	for _, p := range waiting {
		if !isHeld[Held{p.name.Topic, p.Partition, p.End}] {
			p.heldFor = 0
			continue
		}
		if p.heldAt != p.End {
			p.heldAt, p.heldFor = p.End, 0
		}
		p.heldFor++
		if p.heldFor == 2 {
			s.notifyOfTransaction(p, p.End)
		}
	}
}

func (s *Stream) notifyOfTransaction(p *part, offset int64) {
	s.Notify("%s has an open transaction at offset %d, so its records from there on are not shown yet", p.name, offset)
}
