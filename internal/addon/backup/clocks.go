package backup

import (
	"context"
	"slices"
	"sort"
	"time"
)

// clockWindow is how many earlier points are read to judge the times around some point.
const clockWindow = 64

// FindMisdated returns the points whose times cannot be trusted. The trusted points are the most that are in order by
// both number and time. Where there are several such choices, only the points that all of them share are trusted.
func FindMisdated(listed []Listed) map[int64]bool {
	listed = slices.DeleteFunc(slices.Clone(listed), func(l Listed) bool { return l.Damage != nil })
	times := make([]time.Time, len(listed))
	for i, l := range listed {
		times[i] = l.Time
	}
	ending, longest := measureOrder(times, time.Time.After)
	slices.Reverse(times)
	beginning, _ := measureOrder(times, time.Time.Before)
	slices.Reverse(beginning)

	isCandidate := func(i int) bool { return ending[i]+beginning[i]-1 == longest }
	candidates := make([]int, longest+1) // for each place in a longest sequence
	for i := range listed {
		if isCandidate(i) {
			candidates[ending[i]]++
		}
	}
	misdated := map[int64]bool{}
	for i, l := range listed {
		if !isCandidate(i) || candidates[ending[i]] > 1 {
			misdated[l.Number] = true
		}
	}
	return misdated
}

// measureOrder returns the length of the longest ordered subsequence that ends at each time, and the greatest of those.
func measureOrder(times []time.Time, exceeds func(a, b time.Time) bool) (lengths []int, longest int) {
	var ends []time.Time // the best end of a subsequence of each length
	for _, t := range times {
		i := sort.Search(len(ends), func(i int) bool { return exceeds(ends[i], t) })
		if i == len(ends) {
			ends = append(ends, t)
		}
		ends[i] = t
		lengths = append(lengths, i+1)
	}
	return lengths, len(ends)
}

// ListSince returns the newest points, the oldest first. They reach back beyond a time far enough for FindMisdated.
func (h *History) ListSince(ctx context.Context, at time.Time) ([]Listed, error) {
	var listed []Listed
	earlier := 0
	for end := len(h.numbers); end > 0 && earlier < clockWindow; {
		first := max(end-max(clockWindow, len(listed)), 0)
		some, err := h.repository.readSummaries(ctx, h.numbers[first:end])
		if err != nil {
			return nil, err
		}
		// A wrong clock may have dated many points too early, so the count begins again after each later one.
		for _, l := range slices.Backward(some) {
			if l.Time.Before(at) {
				earlier++
			} else {
				earlier = 0
			}
		}
		listed = slices.Concat(some, listed)
		end = first
	}
	return listed, nil
}

// selectOld returns the points up to the last that is known to be older than a time, and the damaged ones that follow
// it. Misdated ones count by their place, so it also returns the later points that only seem old.
func selectOld(listed []Listed, cutoff time.Time) (old []Listed, misdated []int64) {
	isMisdated := FindMisdated(listed)
	count := 0
	for i, l := range listed {
		switch {
		case l.Damage != nil && i == count:
			count++
		case l.Damage != nil, l.Time.After(cutoff):
		case isMisdated[l.Number]:
			misdated = append(misdated, l.Number)
		default:
			count = i + 1
			misdated = nil
		}
	}
	return listed[:count], misdated
}

// Leap is a gap before a point that a clock which has jumped ahead could explain.
type Leap struct {
	Point int64
	Gap   time.Duration
}

// findLeap returns the latest leap that ends within the time to keep, or zero. Believing it would expire all earlier
// points but one. A pause looks the same, and only makes them stay longer.
func findLeap(listed []Listed, cutoff time.Time, keep time.Duration) Leap {
	isMisdated := FindMisdated(listed)
	listed = slices.DeleteFunc(slices.Clone(listed), func(l Listed) bool {
		return l.Damage != nil || isMisdated[l.Number]
	})
	for i := len(listed) - 1; i >= 2 && listed[i].Time.After(cutoff); i-- {
		gap := listed[i].Time.Sub(listed[i-1].Time)
		usual := listed[i-1].Time.Sub(listed[i-2].Time)
		isBelieved := !listed[i].Time.After(cutoff.Add(keep)) // else the clock is right again
		if isBelieved && gap > max(keep, 24*time.Hour) && gap/10 > usual {
			return Leap{Point: listed[i].Number, Gap: gap}
		}
	}
	return Leap{}
}
