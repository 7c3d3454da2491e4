package metalog

import (
	"fmt"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/kraft"
)

// mark identifies one batch of this log.
type mark struct {
	base        int64
	end         kraft.Position
	timestampMs int64
	crc         uint32
	inSnapshot  bool // the batch is gone: only its end and timestamp are known
}

// markBefore returns the mark of the batch that ends at offset.
func (l *Log) markBefore(offset int64) (mark, error) {
	if offset <= l.store.LogStart() {
		id := *l.latest()
		head, err := readHead(l.o.FS, l.path(id))
		return mark{base: id.Offset - 1, end: id, timestampMs: head.timestampMs, inSnapshot: true}, err
	}
	raw, err := l.read(offset-1, l.store.LogEnd())
	if err != nil {
		return mark{}, err
	}
	b, _, err := batch.Next(raw)
	if err != nil {
		return mark{}, err
	}
	return mark{base: b.BaseOffset(), end: endOf(b), timestampMs: b.MaxTimestamp(), crc: b.CRC()}, nil
}

func endOf(b batch.Batch) kraft.Position {
	return kraft.Position{Offset: b.NextOffset(), Epoch: b.LeaderEpoch()}
}

// compare judges the leader's response to a probe at m. With neither result set, the response proves nothing.
func (m mark) compare(r kraft.FetchResponse, committed bool) (same bool, evidence string) {
	if evidence := m.excludedBy(r); committed && evidence != "" {
		return false, evidence
	}
	b, _, err := batch.Next(r.Records)
	switch {
	case err != nil || !b.CheckCRC():
		return false, ""
	case !m.inSnapshot && b.CRC() == m.crc, m.inSnapshot && endOf(b) == m.end && b.MaxTimestamp() == m.timestampMs:
		return true, ""
	case !committed && b.LeaderEpoch() != m.end.Epoch:
		return false, ""
	}
	stamp := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }
	return false, fmt.Sprintf("the records at offset %d differ (here written %s in epoch %d, there %s in epoch %d)",
		m.base, stamp(m.timestampMs), m.end.Epoch, stamp(b.MaxTimestamp()), b.LeaderEpoch())
}

// excludedBy says why the positions in r rule out that the leader has the batch; "" when they do not.
func (m mark) excludedBy(r kraft.FetchResponse) string {
	ours := fmt.Sprintf("offset %d of epoch %d is committed here", m.end.Offset-1, m.end.Epoch)
	if d := r.Diverging; d != nil && (d.Epoch < m.end.Epoch || d.Offset < m.end.Offset) {
		return ours + ", and the leader does not have it"
	}
	if s := r.Snapshot; s != nil && (s.Offset >= m.end.Offset && s.Epoch < m.end.Epoch || s.Offset <= m.end.Offset && s.Epoch > m.end.Epoch) {
		return fmt.Sprintf("%s, and the leader's snapshot ends with offset %d of epoch %d", ours, s.Offset-1, s.Epoch)
	}
	return ""
}
