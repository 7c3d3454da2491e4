package partition

// Dropped is what a replica has dropped when its topic became a mirror.
type Dropped struct {
	Offsets int64
	Path    string // of the copy; empty without one
}

// Dropped returns the number of offsets that this replica has dropped for the topic's Starts, and where it keeps them.
func (r *Replica) Dropped() (offsets int64, path string) {
	m := r.mirror.Load()
	if m == nil {
		return 0, ""
	}
	m.Lock()
	defer m.Unlock()
	return m.dropped.Offsets, m.dropped.Path
}
