package txn

import "slices"

// Filter says which transactional ids a list is to name; one with
// LongerThanMs -1 alone names all.
type Filter struct {
	ProducerIDs []int64 // sorted
	// States are names of states; names that do not exist match nothing.
	States []string
	// LongerThanMs leaves out transactions that have been open for so long or less;
	// negative for none.
	LongerThanMs int64
}

// UnknownStates lists the names of a filter that are no states.
func (f *Filter) UnknownStates() []string {
	var out []string
	for _, n := range f.States {
		if !slices.Contains(names[:], n) {
			out = append(out, n)
		}
	}
	return out
}

// selectsOnlyOpen reports whether a list can do without the idle ids, of which there may be millions.
func (f *Filter) selectsOnlyOpen() bool {
	for status, name := range names {
		if Status(status).complete() && slices.Contains(f.States, name) {
			return false
		}
	}
	return len(f.States) > 0
}

// List names the transactional ids that a filter lets pass, in order.
func (c *Core) List(s Step, f *Filter) []*Txn {
	candidates := s.State.All()
	if f.selectsOnlyOpen() {
		candidates = s.State.Open()
	}
	var out []*Txn
	for t := range candidates {
		_, named := slices.BinarySearch(f.ProducerIDs, t.ProducerID)
		switch {
		case len(f.ProducerIDs) > 0 && !named,
			len(f.States) > 0 && !slices.Contains(f.States, t.Status.String()),
			f.LongerThanMs >= 0 && s.ms()-t.StartMs <= f.LongerThanMs:
			continue
		}
		out = append(out, t)
	}
	return out
}

// Oldest is the transaction that has been open for longest, nil when none is.
func (s *State) Oldest() *Txn {
	var oldest *Txn
	for t := range s.Open() {
		if oldest == nil || t.StartMs < oldest.StartMs {
			oldest = t
		}
	}
	return oldest
}
