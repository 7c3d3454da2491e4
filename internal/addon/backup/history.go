package backup

import (
	"context"
	"slices"
	"time"

	"weir/internal/common/protocol/uuid"
)

// maxDropped is the length from which a point's list of dropped topics is not passed on to the next.
const maxDropped = 200

// linkTo fills in what lets a search skip earlier points. The previous point may be nil.
func (p *Point) linkTo(previous *Point) {
	p.DroppedSince = p.Number
	p.Dropped = nil
	if previous == nil {
		return
	}
	p.DroppedSince = previous.Number
	if previous.DroppedSince > 0 && len(previous.Dropped) < maxDropped {
		p.DroppedSince = previous.DroppedSince
		p.Dropped = slices.Clone(previous.Dropped)
	}
	survives := make(map[uuid.UUID]bool, len(p.Topics))
	for _, t := range p.Topics {
		survives[t.ID] = true
	}
	for _, t := range previous.Topics {
		if !survives[t.ID] {
			p.Dropped = append(p.Dropped, DroppedTopic{Name: t.Name, ID: t.ID, Last: previous.Number})
		}
	}
}

// SkipBack returns a limit for SearchBack. From that number on, no earlier point has a topic with one of these names or
// ids that p lacks.
func (p *Point) SkipBack(namesOrIDs ...string) int64 {
	if p.DroppedSince == 0 {
		return p.Number
	}
	for _, t := range slices.Backward(p.Dropped) {
		if slices.Contains(namesOrIDs, t.Name) || slices.Contains(namesOrIDs, t.ID.String()) {
			return t.Last + 1
		}
	}
	if p.DroppedSince == 1 {
		return 1
	}
	return min(p.DroppedSince+1, p.Number) // that point has the list before this one
}

// History is one listing of a backup's points. Its searches read only those that they need.
type History struct {
	repository *Repository
	numbers    []int64
}

// ReadHistory lists the points.
func (r *Repository) ReadHistory(ctx context.Context) (*History, error) {
	numbers, err := r.listNumbers(ctx)
	if err != nil {
		return nil, err
	}
	return &History{repository: r, numbers: numbers}, nil
}

// IsEmpty reports whether the backup has no point.
func (h *History) IsEmpty() bool { return len(h.numbers) == 0 }

// Has reports whether a point is listed, even if it is damaged.
func (h *History) Has(number int64) bool { return slices.Contains(h.numbers, number) }

// Newest returns the number of the newest point, or 0.
func (h *History) Newest() int64 {
	if h.IsEmpty() {
		return 0
	}
	return h.numbers[len(h.numbers)-1]
}

func (s Summary) isAfter(at time.Time) bool {
	return !at.IsZero() && s.Time.Truncate(time.Second).After(at)
}

// Choose returns what the function Choose would for all points.
func (h *History) Choose(ctx context.Context, at time.Time) (Summary, error) {
	var listed []Listed
	// A clock may have been set back, so the times allow no binary search. The steps grow, because most restores want
	// a recent point.
	for end, step := len(h.numbers), 1; end > 0; step *= 2 {
		first := max(end-step, 0)
		some, err := h.repository.readSummaries(ctx, h.numbers[first:end])
		if err != nil {
			return Summary{}, err
		}
		listed = slices.Concat(some, listed)
		if slices.ContainsFunc(some, func(l Listed) bool { return l.Damage == nil && !l.isAfter(at) }) {
			break
		}
		end = first
	}
	return Choose(listed, at)
}

// FindNext returns the first readable point after a number. Its Number is 0 if there is none.
func (h *History) FindNext(ctx context.Context, number int64) (Summary, error) {
	first, _ := slices.BinarySearch(h.numbers, number+1)
	for _, later := range h.numbers[first:] {
		l, err := h.repository.readSummary(ctx, later)
		if err != nil || l.Damage == nil {
			return l.Summary, err
		}
	}
	return Summary{}, nil
}

// FindExpiry returns from when a run with the newest point's Keep may delete a point, or the zero time.
func (h *History) FindExpiry(ctx context.Context, number int64) (time.Time, error) {
	next, err := h.FindNext(ctx, number)
	if err != nil || next.Number == 0 {
		return time.Time{}, err
	}
	newest, err := h.repository.readSummary(ctx, h.Newest())
	if newest.Damage != nil {
		newest.Keep = next.Keep
	}
	if err != nil || newest.Keep == 0 {
		return time.Time{}, err
	}
	return next.Time.Add(newest.Keep), nil
}

// SearchBack visits the readable points below a number, the newest first. visit returns the next such limit.
func (h *History) SearchBack(ctx context.Context, below int64, visit func(*Point) int64,
	onDamage func(number int64, err error),
) error {
	for _, number := range slices.Backward(h.numbers) {
		if number >= below {
			continue
		}
		p, err := h.repository.ReadPoint(ctx, number)
		switch {
		case AsDamage(err) != nil:
			onDamage(number, err)
		case err != nil:
			return err
		default:
			below = visit(p)
		}
	}
	return nil
}
