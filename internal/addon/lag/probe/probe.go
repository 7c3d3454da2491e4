// Package probe reads what package lag needs to know about the first unread records of groups. It stays within a
// budget, and remembers what it has read, so that a group that stands still costs one read.
//
//	probe.go   queries, and the memory of their results
//	policy.go  what the settings of a topic mean for its records
//	search.go  reads records in rounds, until the budget is used up
//	leader.go  a source that sends Kafka's requests to a partition's leader
package probe

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"weir/internal/addon/lag"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

// Partition names a log. It includes the leader epoch, because an election can replace records.
type Partition struct {
	Topic       string
	TopicID     uuid.UUID
	Index       int32
	LeaderEpoch int32
}

// Query asks for the times of a group that is at Offset in a partition that ends at End.
type Query struct {
	Partition
	Policy Policy
	Offset int64
	Start  int64 // the log start by which records count as lost
	End    int64
	IsLive bool // such groups get the budget first
}

// Log is a partition's extent.
type Log struct {
	Start      int64
	LocalStart int64 // the records before it are only in remote storage; -1 if it is unknown
	LocalBytes int64 // 0 if it is unknown
}

// Read asks for the batches from an offset on.
type Read struct {
	Partition
	Offset   int64
	MaxBytes int32
}

// Source has the logs of some partitions.
type Source interface {
	// DescribeLogs leaves out the partitions that cannot be read. With an error it still returns the others.
	DescribeLogs(ctx context.Context, partitions map[Partition]Policy) (map[Partition]Log, error)
	// ReadBatches gets each partition at most once, and leaves out those that fail. As in a fetch, a batch that exceeds
	// MaxBytes is sure to arrive only if it is the first. With an error it still returns what has arrived.
	// It reads committed records where it can. Any error but a *ReadError ends the refresh.
	ReadBatches(ctx context.Context, reads []Read) (map[Partition]lag.Batches, error)
}

// Budget bounds one refresh, beside the deadline of its context.
type Budget struct {
	Bytes     int64       // of batches; the last one may exceed it
	LocalOnly bool        // read nothing from remote storage
	ReadsOnce bool        // one small read for each position, which is enough to pass a few markers
	Buffers   *batch.Pool // bounds decompression; nil only outside a node
}

const (
	// spareEntries is how many results are kept beyond those that are asked for.
	spareEntries = 1000
	// compactedMaxAgeMs is when a record is read again that compaction may have removed.
	compactedMaxAgeMs = 60_000
)

type position struct {
	Partition
	offset int64
}

type entry struct {
	first  lag.Record
	readMs int64
	waits  int // refreshes that have wanted it since it was last read

	isUnstable bool // the record may turn out to be aborted
}

type extent struct {
	Log
	bytesPerOffset float64
}

// Memory holds the results of refreshes. Its zero value is empty, and it is safe for concurrent use.
type Memory struct {
	mu      sync.Mutex
	logs    map[Partition]extent
	entries map[position]entry
}

// Trim bounds the memory, by forgetting what the queries do not need.
func (m *Memory) Trim(queries []Query) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if max(len(m.entries), len(m.logs)) <= len(queries)+spareEntries {
		return
	}
	partitions, positions := map[Partition]bool{}, map[position]bool{}
	for _, q := range queries {
		partitions[q.Partition], positions[position{q.Partition, q.Offset}] = true, true
	}
	maps.DeleteFunc(m.logs, func(p Partition, _ extent) bool { return !partitions[p] })
	maps.DeleteFunc(m.entries, func(p position, _ entry) bool { return !positions[p] })
}

// Times returns the result of a query, as far as refreshes have found it.
func (m *Memory) Times(q Query, nowMs int64) lag.Times {
	if q.Offset < 0 || q.Offset > q.End {
		return lag.Times{}
	}
	return lag.Measure(m.Backlog(q), q.Policy.Expiry, nowMs)
}

// Backlog returns the offsets behind the result of Times.
func (m *Memory) Backlog(q Query) lag.Backlog {
	m.mu.Lock()
	defer m.mu.Unlock()
	return lag.Backlog{
		Offset: q.Offset, Start: q.Start, First: m.findFirst(q), End: q.End,
		BytesPerOffset: m.logs[q.Partition].bytesPerOffset,
	}
}

// LogStart returns where a partition began at the last refresh that could read it.
func (m *Memory) LogStart(p Partition) (start int64, isKnown bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	log, isKnown := m.logs[p]
	return log.Start, isKnown
}

// findFirst returns how far the search has come. It begins again at the log's start once that has passed it.
func (m *Memory) findFirst(q Query) lag.Record {
	from := max(q.Offset, q.Start, m.logs[q.Partition].Start)
	if e := m.entries[position{q.Partition, q.Offset}]; e.first.Offset >= from {
		return e.first
	}
	return lag.Record{Offset: from}
}

// Refresh reads what the queries need from a source. An error explains why some of them may have no result.
func (m *Memory) Refresh(ctx context.Context, source Source, queries []Query, budget Budget, nowMs int64) error {
	queries = slices.DeleteFunc(slices.Clone(queries), func(q Query) bool { return q.Offset < 0 || q.Offset >= q.End })
	if len(queries) == 0 {
		return nil
	}
	partitions := map[Partition]Policy{}
	for _, q := range queries {
		partitions[q.Partition] = q.Policy
	}
	logs, logsErr := source.DescribeLogs(ctx, partitions)
	live, idle := m.planSearches(queries, logs, budget.LocalOnly, nowMs)
	keep := func(s *search) { m.keep(s, nowMs) }
	r := searcher{source: source, budget: budget, keep: keep}
	err := r.run(ctx, live)
	if err == nil {
		err = r.run(ctx, idle)
	}
	err = cmp.Or(err, r.skipped)
	if err != nil && logsErr != nil {
		return fmt.Errorf("%w, and %w", logsErr, err)
	}
	return cmp.Or(err, logsErr)
}

// planSearches stores the logs, and returns the searches that are needed, in the order of their urgency.
func (m *Memory) planSearches(
	queries []Query, logs map[Partition]Log, localOnly bool, nowMs int64,
) (live, idle []*search) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.entries == nil {
		m.logs, m.entries = map[Partition]extent{}, map[position]entry{}
	}
	planned := map[position]*search{}
	var all []*search
	for _, q := range queries {
		log, isReadable := logs[q.Partition]
		if !isReadable {
			continue
		}
		m.logs[q.Partition] = extent{log, averageSize(log, q.End)}
		at := position{q.Partition, q.Offset}
		if s := planned[at]; s != nil {
			s.isLive = s.isLive || q.IsLive
			continue
		}
		e, first := m.entries[at], m.findFirst(q)
		isCurrent := first.Found && !e.isUnstable && (!q.Policy.Compacted || nowMs-e.readMs < compactedMaxAgeMs)
		mayBeRemote := log.LocalStart < 0 || first.Offset < log.LocalStart
		if isCurrent || first.Offset >= q.End || localOnly && mayBeRemote {
			continue
		}
		e.first, e.waits = first, e.waits+1
		m.entries[at] = e
		planned[at] = newSearch(at, first.Offset, q, e.waits)
		all = append(all, planned[at])
	}
	// Those that the budget has cut off before come first, so that a group that stands still gets its turn.
	slices.SortStableFunc(all, func(a, b *search) int {
		return cmp.Or(cmp.Compare(b.waits, a.waits), cmp.Compare(b.end-b.first.Offset, a.end-a.first.Offset))
	})
	for _, s := range all {
		if s.isLive {
			live = append(live, s)
		} else {
			idle = append(idle, s)
		}
	}
	return live, idle
}

func averageSize(log Log, end int64) float64 {
	if log.LocalStart < 0 || log.LocalStart >= end {
		return 0
	}
	return float64(log.LocalBytes) / float64(end-log.LocalStart)
}

func (m *Memory) keep(s *search, nowMs int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.entries[s.position] = entry{first: s.first, readMs: nowMs, isUnstable: s.isUnstable}
}
