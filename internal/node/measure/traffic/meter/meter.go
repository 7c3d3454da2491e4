// Package meter counts each connection's requests, and adds them to the broker's traffic.Table every few seconds.
// It keeps the topics' last uses in a hint file.
package meter

import (
	"sync"
	"time"

	"weir/internal/node/measure/traffic"
)

const (
	// maxTopics is how many topics a meter holds before it adds them to the table early.
	maxTopics = 256
	// keptTopics is the size up to which a meter reuses its map.
	keptTopics = 16
)

// Meter counts for one connection. Its lock is shared only with the collection, every few seconds.
// The methods that count, SetKind and Close do nothing if it is nil.
type Meter struct {
	recorder *Recorder

	mu        sync.Mutex
	sample    traffic.Sample
	hasPolled bool // since the last collection
}

// SetClientID counts further requests under another client id.
func (m *Meter) SetClientID(id string) {
	m.flush()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sample.ID = traffic.SanitizeName(id)
}

// SetLibrary names the client's software.
func (m *Meter) SetLibrary(library string) {
	const maxBytes = 64
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sample.Library = traffic.SanitizeName(string([]byte(library[:min(len(library), maxBytes)])))
}

// SetKind marks the connection, including the requests that have not been collected yet.
func (m *Meter) SetKind(kind traffic.Kind) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sample.Kind = kind
}

// Count adds a request or its response.
func (m *Meter) Count(key int16, c traffic.Counts) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sample.Add(c)
	m.sample.APIs = traffic.AddAPI(m.sample.APIs, traffic.API{Key: key, Requests: c.Requests, BusyNanos: c.BusyNanos})
}

// CountTopic adds a use of a topic.
func (m *Meter) CountTopic(access traffic.Access, transfer traffic.Transfer) {
	if m == nil {
		return
	}
	m.mu.Lock()
	if access.Write {
		m.sample.Written += transfer.Bytes
	} else {
		m.sample.Read += transfer.Bytes
	}
	if m.sample.Topics == nil {
		m.sample.Topics = map[traffic.Access]traffic.Transfer{}
	}
	if earlier, ok := m.sample.Topics[access]; ok {
		transfer.Bytes += earlier.Bytes
		transfer.Passive = transfer.Passive && earlier.Passive
	}
	m.sample.Topics[access] = transfer
	isFull := len(m.sample.Topics) >= maxTopics
	m.mu.Unlock()
	if isFull {
		m.flush()
	}
}

// CountFetch notes a consumer's fetch. It returns true for the first one after a collection, which should also count
// the topics that have no new records.
func (m *Meter) CountFetch(isEmpty bool) (isFirst bool) {
	if m == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if isEmpty {
		m.sample.EmptyFetches++
	}
	isFirst = !m.hasPolled
	m.hasPolled = true
	return isFirst
}

// Close counts what is left.
func (m *Meter) Close() {
	if m == nil {
		return
	}
	r := m.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	m.moveTo(r.table, r.now())
	delete(r.meters, m)
}

func (m *Meter) flush() {
	r := m.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	m.moveTo(r.table, r.now())
}

// moveTo empties the meter into the table. The caller holds the recorder's lock.
func (m *Meter) moveTo(table *traffic.Table, now traffic.ClockReading) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.sample
	if len(s.APIs) == 0 && len(s.Topics) == 0 {
		return
	}
	table.Add(s, now)
	s.Counts, s.APIs = traffic.Counts{}, s.APIs[:0]
	if len(s.Topics) > keptTopics {
		s.Topics = nil
	}
	clear(s.Topics)
}

// EstimateSend returns the part of a response's sending that was work. What takes longer than encoding and copying
// can is a wait for the client.
func EstimateSend(took time.Duration, bytes int64) time.Duration {
	const perResponse, perByte = 50 * time.Microsecond, 2 * time.Nanosecond
	return min(took, perResponse+time.Duration(bytes)*perByte)
}
