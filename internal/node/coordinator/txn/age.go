package txn

import "time"

// start is when an open transaction began. Its record has only a timestamp, which a step of the wall clock would
// make older or younger.
type start struct {
	ms int64     // Txn.StartMs
	at time.Time // with a monotonic reading
}

// startOf returns when t began. The timestamp is read once, when this coordinator first sees the transaction.
func (c *Core) startOf(s Step, t *Txn) time.Time {
	st, ok := c.soft.starts[t.ID]
	if !ok || st.ms != t.StartMs {
		st = start{ms: t.StartMs, at: s.Now.Add(-time.Duration(max(s.Wall.DeletionMs(s.Now)-t.StartMs, 0)) * time.Millisecond)}
		c.soft.starts[t.ID] = st
	}
	return st.at
}

// ageMs returns how long t has been open.
func (c *Core) ageMs(s Step, t *Txn) int64 { return s.Now.Sub(c.startOf(s, t)).Milliseconds() }
