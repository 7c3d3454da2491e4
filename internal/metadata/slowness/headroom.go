package slowness

// Under overload the queue forms at the weakest machine, however small its handicap, so waits cannot tell it from a
// sick one. But it then works about as fast as it ever has, and a sick one does not.

const (
	heavyAppends = 2000 // confirmations in a window; the counterpart of heavyBytes for small writes
	timesRecent  = 2    // a broker that has once done so much more is not at its limit

	recentWindows = slowThreshold - 1 // a load must show before the waits that it causes lead to a verdict
)

// workload follows one kind of a broker's work. The kinds are apart because their limits differ widely.
type workload struct {
	amounts   [busyWindows]int64 // the newest comes first
	peak      int64              // the highest mean of amounts
	nearLimit int                // windows for which it still counts as near its limit
}

// step takes a window's amount. Less than heavy brings no healthy machine to its limit.
func (w *workload) step(amount, heavy int64) {
	copy(w.amounts[1:], w.amounts[:])
	w.amounts[0] = amount
	w.peak = max(w.peak, findMean(w.amounts[:]))
	w.nearLimit = max(w.nearLimit-1, 0)
	recent := findMean(w.amounts[:recentWindows])
	if recent >= heavy && recent*timesRecent >= w.peak {
		w.nearLimit = busyWindows
	}
}

func (w *workload) hasHeadroom() bool { return w.nearLimit == 0 }

func findMean(amounts []int64) int64 {
	var sum int64
	for _, amount := range amounts {
		sum += amount
	}
	return sum / int64(len(amounts))
}
