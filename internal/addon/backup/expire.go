package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/common/protocol/uuid"
)

// Retention says which points to keep.
type Retention struct {
	// Keep is how far back a restore must be able to go. It must be positive.
	Keep time.Duration
	// AllowShrink lets a point expire although the cluster has since lost most of its records.
	AllowShrink bool
	// Restoring has the points that a restore is reading.
	Restoring []Range
	// Wanted is set after a run could not store its objects, and has the topics that the next run will copy. Expire
	// then frees all that it can at once, including what failed runs have stored of other topics.
	Wanted map[uuid.UUID]bool
	// WithoutLease is set if the store has refused the lease. Expire then stops deleting the chunks of failed runs when
	// another writer appears, which may use them.
	WithoutLease bool
}

// Expiry is the result of Expire.
type Expiry struct {
	Points int
	Bytes  int64
	// Held has the points that do not expire, because the cluster lost most of its records after them.
	Held []int64
	// Restoring has the points that stay only for a restore.
	Restoring []int64
	// LastGood has the points that stay as the last copy without faults, with the names of those topics.
	LastGood map[int64][]string
	// LastComplete is the point that stays as the last one without any fault, or 0.
	LastComplete int64
	// Misdated has the points that are dated before the time to keep, but whose times are out of order.
	Misdated []int64
	// Leap is a gap that does not count toward the age of the points before it, or zero.
	Leap Leap
	// Topics names those whose last copy went with the points.
	Topics []string
}

// Expire deletes the points that are no longer needed, and then the chunks that no point names.
// The lock must be held, unless the rule says WithoutLease.
//
// A point is needed until a later one is older than Keep, or for a reason that Expiry gives. Finding the chunks takes a
// listing of the whole backup, so points go in batches, up to a tenth of Keep late. The next batch finishes an
// interrupted one. For a backup without points, newest is an empty one.
func (r *Repository) Expire(ctx context.Context, newest *Point, rule Retention) (Expiry, error) {
	if rule.Keep <= 0 {
		return Expiry{}, errors.New("the time to keep points must be positive")
	}
	numbers, err := r.listNumbers(ctx)
	if err != nil {
		return Expiry{}, err
	}
	if newest.Number > 0 && !slices.Contains(numbers, newest.Number) {
		return Expiry{}, fmt.Errorf("the store does not list point %d", newest.Number)
	}
	listed, err := r.listUntil(ctx, numbers, newest.Time.Add(-rule.Keep), newest.Time)
	if err != nil {
		return Expiry{}, err
	}
	var leap Leap
	if rule.Wanted == nil { // a full store gets no next point
		leap = findLeap(listed, newest.Time.Add(-rule.Keep), rule.Keep)
	}
	present := newest.Summary
	present.Time = present.Time.Add(-leap.Gap)
	old, misdated := selectOld(listed, present.Time.Add(-rule.Keep))
	plan, needed, err := r.prepareExpiry(ctx, old, present, rule)
	result := Expiry{Held: plan.held, Restoring: plan.restoring, LastGood: plan.lastGood, LastComplete: plan.complete}
	result.Misdated = misdated
	result.Leap = leap
	if err != nil || (len(plan.expired) == 0 && rule.Wanted == nil) {
		return result, err
	}
	for _, number := range plan.expired {
		// The spare goes first, so that what an interruption leaves is not taken for damage.
		keys := pointKeys(number)
		for _, key := range slices.Backward(keys[:]) {
			if err := r.delete(ctx, key); err != nil {
				return result, err
			}
		}
		result.Points++
	}
	var readErr error
	if rule.Wanted != nil {
		readErr = r.readKept(ctx, needed, numbers, rule.Wanted)
	}
	result.Bytes, result.Topics, err = r.sweep(ctx, needed, rule.WithoutLease)
	return result, errors.Join(readErr, err)
}

// prepareExpiry makes a plan whose kept points can be read. An earlier point stays in place of a damaged one.
func (r *Repository) prepareExpiry(ctx context.Context, old []Listed, newest Summary, rule Retention,
) (expiryPlan, *neededChunks, error) {
	plan := planExpiry(old, newest, rule)
	if i := slices.IndexFunc(old, Listed.isUnreadable); plan.oldest == 0 && i >= 0 {
		return plan, nil, refuseExpiry(old[i])
	}
	if len(plan.expired) == 0 && rule.Wanted == nil {
		return plan, nil, nil
	}
	needed := newNeededChunks(plan.oldest)
	for i, l := range slices.Backward(old) {
		isKept := l.Number == plan.oldest || plan.holds(l.Number)
		switch {
		case l.Number > plan.oldest:
			continue
		case l.isUnreadable(), l.Damage != nil && slices.Contains(plan.restoring, l.Number):
			return plan, nil, refuseExpiry(l)
		case l.Damage != nil, !isKept && len(plan.faulty) == 0:
			continue
		}
		p, err := r.ReadPoint(ctx, l.Number)
		if damage := AsDamage(err); damage != nil {
			old[i].Damage = damage
			return r.prepareExpiry(ctx, old, newest, rule)
		}
		if err != nil {
			return plan, nil, err
		}
		plan.findGoodCopies(p)
		if isKept || plan.holds(p.Number) {
			needed.add(p)
		}
	}
	plan.expired = slices.DeleteFunc(plan.expired, plan.holds)
	return plan, needed, nil
}

func refuseExpiry(l Listed) error {
	return fmt.Errorf("point %d may still be needed, but %w; repair or delete its two objects", l.Number, l.Damage)
}

// listUntil returns the points up to the second in a row that lies between two times. One alone may be misdated.
func (r *Repository) listUntil(ctx context.Context, numbers []int64, cutoff, newest time.Time) ([]Listed, error) {
	var listed []Listed
	recent := 0
	for _, number := range numbers {
		l, err := r.readSummary(ctx, number)
		if err != nil {
			return nil, err
		}
		listed = append(listed, l)
		switch {
		case l.Damage != nil, l.Time.After(newest):
		case l.Time.After(cutoff):
			recent++
		default:
			recent = 0
		}
		if recent == 2 {
			break
		}
	}
	return listed, nil
}

type expiryPlan struct {
	// oldest stays with all later points.
	oldest    int64
	held      []int64
	restoring []int64
	lastGood  map[int64][]string
	// complete is the last point without faults before the oldest, if that has some.
	complete int64
	expired  []int64
	// faulty has the topics that have faults in the oldest point, until a good copy is found.
	faulty map[uuid.UUID]bool
}

func (e *expiryPlan) holds(number int64) bool {
	isGoodCopy := number == e.complete || e.lastGood[number] != nil
	return isGoodCopy || slices.Contains(e.held, number) || slices.Contains(e.restoring, number)
}

// findGoodCopies is called for the oldest point, and then for those before it, the newest first.
func (e *expiryPlan) findGoodCopies(p *Point) {
	shared := p.listSharedFaults()
	for _, t := range p.Topics {
		isGood := len(shared) == 0 && len(t.Faults) == 0
		if !isGood && p.Number == e.oldest {
			e.faulty[t.ID] = true
		}
		if isGood && e.faulty[t.ID] {
			delete(e.faulty, t.ID)
			e.lastGood[p.Number] = append(e.lastGood[p.Number], t.Name)
		}
	}
}

// planExpiry decides about the points that are older than Keep.
func planExpiry(old []Listed, newest Summary, rule Retention) expiryPlan {
	plan := expiryPlan{lastGood: map[int64][]string{}, faulty: map[uuid.UUID]bool{}}
	if !rule.AllowShrink {
		held := []int64{findLastBeforeEmptying(old, newest), findLastBeforeShrinking(old, newest)}
		plan.held = slices.DeleteFunc(slices.Compact(held), func(number int64) bool { return number == 0 })
	}
	overdue := newest.Time.Add(-rule.Keep).Add(-rule.Keep / 10)
	due := rule.Wanted != nil
	hasFaults := false
	for i, l := range slices.Backward(old) {
		if hasFaults && plan.complete == 0 && l.Damage == nil && !l.Incomplete {
			plan.complete = l.Number
		}
		switch {
		case plan.oldest == 0:
			if l.Damage == nil {
				plan.oldest = l.Number
				hasFaults = l.Incomplete
			}
		case slices.Contains(plan.held, l.Number):
		case slices.ContainsFunc(rule.Restoring, l.isIn):
			plan.restoring = append(plan.restoring, l.Number)
		case l.Number != plan.complete:
			plan.expired = append(plan.expired, l.Number)
			// A good copy that earlier batches have kept must not start a batch in every run.
			later := old[i+1:]
			hasOutlivedOthers := later[len(later)-1].Number-l.Number > int64(len(later))
			mayBeGoodCopy := hasFaults && hasOutlivedOthers
			due = due || (l.Time.Before(overdue) && !mayBeGoodCopy)
		}
	}
	// Retention also shrinks a cluster, which is worth no alert while the point would stay anyway.
	plan.held = slices.DeleteFunc(plan.held, func(number int64) bool {
		return number >= plan.oldest && number > newest.EmptiedAfter
	})
	if !due {
		plan.expired = nil
	}
	slices.Reverse(plan.expired)
	return plan
}

// hasShrunk reports whether nine tenths of some bytes are gone.
func hasShrunk(before, after int64) bool { return before > 10*after }

// findLastBeforeEmptying returns EmptiedAfter or, if that point is damaged, the last readable one before it, or 0.
func findLastBeforeEmptying(old []Listed, newest Summary) int64 {
	if len(old) == 0 || old[len(old)-1].Number < newest.EmptiedAfter {
		return newest.EmptiedAfter
	}
	for _, l := range slices.Backward(old) {
		if l.Number <= newest.EmptiedAfter && l.Damage == nil {
			return l.Number
		}
	}
	return 0
}

// findLastBeforeShrinking returns the last point before the cluster lost nine tenths of its records, or 0.
func findLastBeforeShrinking(old []Listed, newest Summary) int64 {
	old = slices.DeleteFunc(slices.Clone(old), func(l Listed) bool { return l.Damage != nil })
	var peak int64
	for _, l := range old {
		peak = max(peak, l.Bytes)
	}
	if !hasShrunk(peak, newest.Bytes) {
		return 0
	}
	var good int64
	for _, l := range old {
		if l.Bytes >= peak-peak/10 {
			good = l.Number
		}
	}
	return good
}
