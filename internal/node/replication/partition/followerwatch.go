package partition

import "slices"

// FollowerWatcher is a Watcher that may read for a follower.
type FollowerWatcher interface {
	// Follower returns its node id, which is negative for a consumer. It is called with locks held.
	Follower() int32
}

// notifyExcept notifies all watchers but those of some followers. A changed ISR is no news to its members, while a follower
// outside it must be read again to rejoin.
func (r *Replica) notifyExcept(followers []int32) {
	r.watch.Lock()
	defer r.watch.Unlock()
	for _, w := range r.watch.set.all {
		if f, ok := w.(FollowerWatcher); !ok || !slices.Contains(followers, f.Follower()) {
			w.Changed(r, Readable)
		}
	}
}
