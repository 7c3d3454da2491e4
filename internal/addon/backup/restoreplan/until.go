package restoreplan

import (
	"context"
	"slices"
	"time"

	"weir/internal/addon/backup"
)

// clockTolerance is how far the backup's clock may be ahead of the restore's.
const clockTolerance = time.Minute

// Until is a time to go back to, with the points on both sides of it. A number is 0 if there is no such point.
type Until struct {
	Time   time.Time // zero to restore a point as it is
	Before int64
	// After is the best point to continue with. In a later one, more records may have been deleted.
	After int64

	previous int64 // the point before Before
	// These lie between Before and After, and may be on either side of the time.
	misdated, damaged []int64
}

// LocateUntil finds the points around a time, which may be zero.
func LocateUntil(ctx context.Context, h *backup.History, at, now time.Time) (Until, error) {
	u := Until{Time: at}
	if at.IsZero() {
		return u, nil
	}
	listed, err := h.ListSince(ctx, at)
	if err != nil {
		return u, err
	}
	isMisdated := findMisdated(listed, now)
	for _, l := range listed {
		switch {
		case l.Damage != nil:
			u.damaged = append(u.damaged, l.Number)
		case isMisdated[l.Number]:
			u.misdated = append(u.misdated, l.Number)
		case l.Time.Before(at):
			u = Until{Time: at, Before: l.Number, previous: u.Before}
		default:
			u.After = l.Number
			return u, nil
		}
	}
	return u, nil
}

// findMisdated distrusts the points from the future once the backup's clock is right again, however many they are.
func findMisdated(listed []backup.Listed, now time.Time) map[int64]bool {
	isAhead := func(l backup.Listed) bool { return l.Time.After(now.Add(clockTolerance)) }
	listed = slices.DeleteFunc(slices.Clone(listed), func(l backup.Listed) bool { return l.Damage != nil })
	if len(listed) == 0 || isAhead(listed[len(listed)-1]) {
		return backup.FindMisdated(listed)
	}
	isMisdated := backup.FindMisdated(slices.DeleteFunc(slices.Clone(listed), isAhead))
	for _, l := range listed {
		isMisdated[l.Number] = isMisdated[l.Number] || isAhead(l)
	}
	return isMisdated
}

// ListPoints returns the points that a restore combines if it is to end with a certain one.
func (u Until) ListPoints(last int64) []int64 {
	isUnused := func(number int64) bool { return number == 0 || number >= last }
	earlier := slices.DeleteFunc(slices.Concat([]int64{u.Before}, u.misdated), isUnused)
	return append(earlier, last)
}
