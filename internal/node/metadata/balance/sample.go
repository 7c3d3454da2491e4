package balance

import (
	"math"
	"slices"
)

// Readings is how often a sample reads each size. Several short intervals tell a steady rate from a burst, and leave
// something to measure when retention or compaction spoils one of them.
const Readings = 6

// Meter estimates the rate of writes to a partition from the size of one replica. Offsets would count records, whose
// sizes differ between topics by orders of magnitude.
type Meter struct {
	ID
	hasReading bool
	bytes      int64 // at the last reading
	atMs       int64

	intervals int
	seconds   float64
	grown     float64
	squares   float64 // of each interval's rate, times its length
}

// Record takes a reading. It skips an interval in which the log shrank, and a reading that is no newer than the last.
func (m *Meter) Record(bytes, atMs int64) {
	if m.hasReading && atMs <= m.atMs {
		return
	}
	if m.hasReading && bytes >= m.bytes {
		grown, seconds := float64(bytes-m.bytes), float64(atMs-m.atMs)/1000
		m.intervals++
		m.seconds += seconds
		m.grown += grown
		m.squares += grown * grown / seconds
	}
	m.hasReading, m.bytes, m.atMs = true, bytes, atMs
}

// Estimate returns the rate in bytes per second, and its standard error.
func (m *Meter) Estimate() (rate, noise int64) {
	if m.intervals == 0 {
		return 0, 0
	}
	mean := m.grown / m.seconds
	if m.intervals == 1 {
		return int64(mean), int64(mean)
	}
	variance := max(m.squares/m.seconds-mean*mean, 0)
	return int64(math.Round(mean)), int64(math.Sqrt(variance / float64(m.intervals-1)))
}

// Sample has a meter for each partition that one broker led when the sample began.
type Sample struct {
	Meters []Meter
}

// HasRates reports whether the broker has responded often enough to measure anything.
func (s *Sample) HasRates() bool {
	return slices.ContainsFunc(s.Meters, func(m Meter) bool { return m.intervals > 0 })
}

// SetRates fills in the partitions' rates from the brokers' samples. Measure does so too.
func (c *Cluster) SetRates() {
	meters := map[ID]*Meter{}
	for _, b := range c.Brokers {
		if b.Sample == nil {
			continue
		}
		for i, m := range b.Sample.Meters {
			meters[m.ID] = &b.Sample.Meters[i]
		}
	}
	for i := range c.Partitions {
		p := &c.Partitions[i]
		if m := meters[p.ID]; m != nil {
			p.Rate, p.Noise = m.Estimate()
		}
	}
}
