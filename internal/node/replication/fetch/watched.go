package fetch

import "errors"

// What package watchdog needs of the fetchers.

// TakeFetched returns the leaders to which a fetch was sent since the previous call.
func (f *Fetchers) TakeFetched() map[int32]bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	leaders := map[int32]bool{}
	for k, x := range f.set {
		if x.fetched.Swap(false) {
			leaders[k.leader] = true
		}
	}
	return leaders
}

var errReconnect = errors.New("reconnecting after a network failure")

// Reconnect abandons the requests to a leader that has become reachable again. TCP would take about as long as the
// outage has lasted to notice.
func (f *Fetchers) Reconnect(leader int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for k, x := range f.set {
		// At most once between two responses, so that a large one gets through a congested link.
		if k.leader == leader && x.abandon != nil && !x.abandoned.Swap(true) {
			x.abandon(errReconnect)
		}
	}
}
