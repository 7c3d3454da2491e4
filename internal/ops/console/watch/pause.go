package watch

import (
	"time"

	"weir/internal/ops/admin"
)

// remember returns what the next period of watching needs to work out the throughput during the pause before it.
func (m *model) remember() *model {
	if m.beforePause != nil || len(m.samples) == 0 { // this period was too short for a sample
		return m.beforePause
	}
	return &model{partitions: m.partitions, index: m.index, brokers: m.brokers}
}

// averageSince returns the throughput between the last measurements of an earlier period and those of this one.
func (m *model) averageSince(old *model, pause time.Duration) Rates {
	var records, bytes int64
	sized := false
	for i := range m.partitions {
		p := &m.partitions[i]
		was := old.partition(p.Name())
		isNew := was == nil || was.topicID != p.topicID
		switch {
		case p.measured.IsZero():
		case isNew:
			records += p.end
		case !was.measured.IsZero():
			records += max(0, p.end-was.end)
		}
		if size, ok := m.leaderSize(p); ok && isNew {
			bytes += size
		} else if ok {
			if before, ok := old.leaderSize(was); ok {
				bytes, sized = bytes+max(0, size-before), true
			}
		}
	}
	average := Rates{Records: float64(records) / pause.Seconds(), Bytes: -1}
	if sized || bytes > 0 {
		average.Bytes = float64(bytes) / pause.Seconds()
	}
	return average
}

func (m *model) leaderSize(p *partitionModel) (size int64, ok bool) {
	if b := m.brokers[p.Leader]; b != nil && b.State == admin.Up {
		size, ok = b.sizes[p.Name()]
	}
	return size, ok
}
