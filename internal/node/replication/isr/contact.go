package isr

import "slices"

// Contact is how recently a broker's fetches, for any partition or none, have reached this one.
type Contact uint8

const (
	// Heard is a broker that fetched recently, or whose silence proves nothing.
	Heard Contact = iota
	// Overdue is a broker that may be about to become Silent.
	Overdue
	// Silent is a broker that cannot reach this one.
	Silent
)

// silentFollowers returns the ISR members that leave before replica.lag.time.max.ms: those that are silent while
// records wait for them, if enough remain.
func (l *Leader) silentFollowers(brokers Brokers) (silent []int32) {
	remaining := 1
	for _, id := range l.a.ISR {
		p := l.follower(id)
		switch b, _ := brokers(id); {
		case p == nil:
		case b.Contact == Heard:
			remaining++
		case b.Contact == Silent && p.end != l.logEnd:
			silent = append(silent, id)
		}
	}
	// A leader that misses several live followers and has none left is itself the likely cause. It keeps them as successors.
	if remaining < l.Need() || remaining == 1 && l.countUnheard(brokers) > 1 {
		return nil
	}
	if len(silent) > 0 && l.racks.On() && !l.racks.Keeps(l.a.ISR, l.listHeard(brokers)) {
		return nil // a site that is cut off stays whole, since it may have to take over
	}
	return silent
}

func (l *Leader) listHeard(brokers Brokers) []int32 {
	return slices.DeleteFunc(slices.Clone(l.a.ISR), func(id int32) bool {
		b, _ := brokers(id)
		return id != l.self && b.Contact != Heard
	})
}

func (l *Leader) countUnheard(brokers Brokers) (n int) {
	for _, p := range l.followers {
		if b, _ := brokers(p.id); b.Contact != Heard && !b.Fenced {
			n++
		}
	}
	return n
}
