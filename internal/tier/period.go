package tier

import (
	"bytes"

	"weir/internal/protocol/uuid"
	"weir/internal/storage/epoch"
)

// Period is a stretch of time in which a topic's tiering stays on, or off. The first one is zero.
//
// Turning tiering off deletes all copies, and the record of a deletion can arrive at any time after it is on again. So
// a copy's id ends as that of its period does, and the copies of earlier periods replace no local records.
type Period uuid.UUID

// stampAt is where the period begins in an id. Ninety random bits remain.
const stampAt = 12

// Stamp turns a random id into that of a copy which is made in the period.
func (p Period) Stamp(id uuid.UUID) uuid.UUID {
	if p != (Period{}) {
		copy(id[stampAt:], p[stampAt:])
	}
	return id
}

// Includes reports whether a copy is known to be of the period. Those of Apache Kafka have no stamp, so false is no
// reason to delete one.
func (p Period) Includes(s *Segment) bool {
	return p == Period{} || bytes.Equal(s.ID[stampAt:], p[stampAt:])
}

// FindLastStart returns where the period's last copy begins, or from if that is higher. A leader uploads its segments
// in order, so each record below has a copy of the period, or had left that leader's disk and will get none.
func (p Period) FindLastStart(v *View, h epoch.History, from int64) int64 {
	last := from
	for s := range v.Spans(h, from) {
		if p.Includes(s.Segment) {
			last = max(last, s.StartOffset)
		}
	}
	return last
}
