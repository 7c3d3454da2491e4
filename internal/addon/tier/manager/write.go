package manager

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/query"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
)

// writeError is a failed write to the metadata topic. Most are caused by an election, and are reported only if they last.
type writeError struct {
	error
	partition int32
}

func (e writeError) Unwrap() error { return e.error }

// write moves segments to a state, and returns when their records are committed and have been read back. It makes one
// attempt: after an error the records may still appear, at any time.
func (m *Manager) write(ctx context.Context, f *feed, state tier.State, segments ...*tier.Segment) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	now := m.o.Clock.Now().UnixMilli()
	b := batch.NewBuilder(batch.NewOptions())
	for _, s := range segments {
		record := *s
		record.State, record.Broker, record.EventTime = state, m.o.NodeID, now
		b.Append(now, nil, tier.AppendRecord(nil, &record), nil)
	}
	first, err := m.produce(ctx, f.id, b.Build())
	if err != nil {
		return writeError{err, f.id.Partition}
	}
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.RequestTimeout+m.o.FetchWait)
	defer cancel()
	if err := f.await(ctx, m.o.Clock, first+int64(len(segments))-1); err != nil {
		return writeError{fmt.Errorf("read the record back: %w", err), f.id.Partition}
	}
	return nil
}

// update is write for known segments. It leaves out those for which Apache Kafka's reader would no longer accept the change.
func (m *Manager) update(j *job, f *feed, state tier.State, segments ...*tier.Segment) error {
	view := f.view(j.id)
	if view == nil {
		return errNotLoaded
	}
	due := slices.DeleteFunc(slices.Clone(segments), func(s *tier.Segment) bool {
		now := view.Lookup(s.StartOffset, s.ID)
		return now == nil || !now.State.Precedes(state)
	})
	if len(due) == 0 {
		return nil
	}
	return m.write(j.ctx, f, state, due...)
}

// finishAttempts outlasts an election, and bounds how long a worker is held.
const finishAttempts = 12

// finish records a copy as finished. It retries, so that the upload need not be repeated.
func (m *Manager) finish(j *job, f *feed, s *tier.Segment) error {
	for r := (retry{}); ; {
		err := m.update(j, f, tier.CopyFinished, s)
		if m.postpone(&r, m.o.Backoff/4, 4*m.o.Backoff); err == nil || j.ctx.Err() != nil || r.failures == finishAttempts {
			return err
		}
		clock.Sleep(j.ctx, m.o.Clock, r.at.Sub(m.o.Clock.Now()))
	}
}

var errNotLoaded = errors.New("the remote segments are not loaded")

// reportWrite takes the error with which a worker has failed.
func (m *Manager) reportWrite(r *retry, err error) {
	if w, ok := errors.AsType[writeError](err); ok && !errors.Is(err, context.Canceled) && m.isLasting(r, err) {
		notice.Report(m.o.Logger, notice.RemoteMetadataUnavailable, tier.MetadataTopic, "partition", w.partition, "operation", "write", "err", err)
	}
}

// produce returns the offset of the batch.
func (m *Manager) produce(ctx context.Context, to image.PartitionID, records []byte) (int64, error) {
	p := m.image().Partition(to)
	if p == nil || p.Leader == image.NoLeader {
		return 0, kerr.LeaderNotAvailable
	}
	node := m.borrow(p.Leader)
	leader := query.Client(node.Do).WithTimeout(m.o.Clock, 2*m.o.RequestTimeout) // the leader may wait for half of it
	res, err := query.Call[*kmsg.ProduceResponse](ctx, leader, &kmsg.ProduceRequest{
		Acks: -1, TimeoutMillis: int32(m.o.RequestTimeout.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{
			Topic: tier.MetadataTopic, TopicID: to.Topic,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: to.Partition, Records: records}},
		}},
	})
	if err != nil {
		node.Close()
		return 0, err
	}
	m.giveBack(p.Leader, node)
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return 0, query.ErrIncomplete
	}
	row := res.Topics[0].Partitions[0]
	return row.BaseOffset, kerr.ErrorForCode(row.ErrorCode)
}

// idleWriters is how many unused connections to each broker stay open.
const idleWriters = 2

// borrow returns a connection for one request. Workers do not share one, because a cancelled request takes it down.
func (m *Manager) borrow(broker int32) coordinator.Node {
	m.mu.Lock()
	idle := m.mu.writers[broker]
	if n := len(idle); n > 0 {
		defer m.mu.Unlock()
		m.mu.writers[broker] = idle[:n-1]
		return idle[n-1]
	}
	m.mu.Unlock()
	return m.o.Connect(broker, fmt.Sprintf("broker-%d-remote-log-metadata-writer", m.o.NodeID))
}

func (m *Manager) giveBack(broker int32, node coordinator.Node) {
	m.mu.Lock()
	keep := m.mu.writers != nil && len(m.mu.writers[broker]) < idleWriters
	if keep {
		m.mu.writers[broker] = append(m.mu.writers[broker], node)
	}
	m.mu.Unlock()
	if !keep {
		node.Close()
	}
}
