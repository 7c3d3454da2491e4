package consume

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli"
)

const (
	commitInterval = time.Second
	commitTimeout  = 10 * time.Second
)

// member lets the client library run the group's protocol, and reads the assigned partitions with the stream. Unlike the
// library's fetcher, the stream knows when it has reached the end of a log that ends in a gap or an aborted transaction.
type member struct {
	reader   *client.Client
	consumer *client.Consumer
	stream   *reader.Stream
	out      *printer

	changes   chan change
	stopped   chan struct{}
	assigned  bool // the last change was an assignment, or has left partitions to read
	committed map[client.Partition]int64
}

type changeKind int

const (
	assigned changeKind = iota
	revoked
	lost
)

// change is a callback of the client library, which waits until done is closed.
type change struct {
	kind       changeKind
	partitions map[string][]int32
	done       chan struct{}
}

func (m *member) callback(kind changeKind) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		c := change{kind, partitions, make(chan struct{})}
		select {
		case m.changes <- c:
			<-c.done
		case <-m.stopped:
		}
	}
}

// readAsMember commits only the offsets of records that have been written to standard output or dropped by the filter.
func readAsMember(ctx context.Context, cluster client.Options, c *client.Client, stream *reader.Stream, out *printer) (err error) {
	m := &member{reader: c, stream: stream, out: out, changes: make(chan change), stopped: make(chan struct{})}
	props := maps.Clone(c.Props)
	maps.Copy(props, client.Properties{
		"group.id": out.Group, "enable.auto.commit": "false", "allow.auto.create.topics": "false", "auto.offset.reset": "latest",
	})
	m.consumer, err = client.NewConsumer(out.env, cluster, props, client.Subscription{Topic: out.Topics[0]}, kgo.ConsumeTopics(out.Topics...),
		kgo.OnPartitionsAssigned(m.callback(assigned)), kgo.OnPartitionsRevoked(m.callback(revoked)), kgo.OnPartitionsLost(m.callback(lost)))
	if err != nil {
		return err
	}
	defer m.consumer.Close()
	defer close(m.stopped) // only after the commit: until then a rebalance must not take the partitions away
	m.consumer.PauseFetchTopics(out.Topics...)
	polling, cancel := context.WithCancel(ctx)
	failed := make(chan error, 1)
	go func() {
		defer close(failed)
		for polling.Err() == nil { // the group's errors arrive as fetches
			if err := client.FatalFetchError(m.consumer.PollRecords(polling, 0)); err != nil {
				failed <- cli.Wrap("group "+out.Group+": ", err)
				return
			}
		}
	}()
	err = m.run(ctx, failed)
	cancel()
	<-failed //nolint:errcheck // a poll that fails after the end changes nothing
	if out.flush() != nil {
		return err
	}
	if commitErr := m.commit(ctx); commitErr != nil {
		if ctx.Err() != nil { // an interruption is not reported, and would hide this failure
			err = nil
		}
		if errors.Is(commitErr, kerr.UnknownTopicID) || errors.Is(commitErr, kerr.UnknownTopicOrPartition) {
			const cause = "a topic was deleted, or the group's coordinator does not know it yet"
			return errors.Join(err, cli.Failf("the group's offsets were not committed, because %s", cause))
		}
		return errors.Join(err, cli.Failf("the group's offsets were not committed, so it will read these records again: %v", commitErr))
	}
	return err
}

func (m *member) run(ctx context.Context, failed <-chan error) error {
	always := make(chan struct{})
	close(always)
	for lastCommit := time.Now(); ; {
		var ready chan struct{}
		if m.assigned {
			ready = always
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-failed:
			return cmp.Or(err, ctx.Err())
		case c := <-m.changes:
			err := m.apply(ctx, c)
			if close(c.done); err != nil {
				return err
			}
		case <-ready:
			if more, err := step(ctx, m.stream, m.out); !more || err != nil {
				return err
			}
			if time.Since(lastCommit) >= commitInterval {
				m.tryCommit(ctx)
				lastCommit = time.Now()
			}
		}
	}
}

func (m *member) apply(ctx context.Context, c change) error {
	if c.kind == revoked {
		m.tryCommit(ctx)
	}
	var commits map[client.Partition]group.Commit
	if c.kind == assigned && len(c.partitions) > 0 {
		var err error
		if commits, err = group.Committed(ctx, m.reader, m.out.Group); err != nil {
			return err
		}
	}
	for topic, ids := range c.partitions {
		for _, id := range ids {
			p := client.Partition{Topic: topic, Partition: id}
			m.stream.Remove(p)
			delete(m.committed, p)
			if commit, ok := commits[p]; ok {
				m.stream.Add(p, commit.Offset)
				if m.out.FromBeginning {
					m.out.FromBeginning = false
					m.out.env.Hint("group %s continues from its offsets despite --from-beginning; weir group seek moves them", m.out.Group)
				}
			} else if c.kind == assigned {
				m.stream.Add(p, reader.NoOffset)
			}
		}
	}
	m.assigned = c.kind == assigned || m.stream.Len() > 0
	if c.kind == assigned && m.stream.Len() == 0 {
		m.out.env.Hint("group %s has assigned no partition to this member: others hold them", m.out.Group)
	}
	return nil
}

func (m *member) tryCommit(ctx context.Context) {
	if err := m.commit(ctx); err != nil && !errors.Is(err, kerr.RebalanceInProgress) {
		m.out.env.Hint("offsets were not committed, so records may be read again: %v", err)
	}
}

// commit also runs after Ctrl-C.
func (m *member) commit(ctx context.Context) (failure error) {
	positions := m.stream.Positions()
	if len(positions) == 0 || maps.Equal(positions, m.committed) {
		return nil
	}
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for p, offset := range positions {
		if offsets[p.Topic] == nil {
			offsets[p.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[p.Topic][p.Partition] = kgo.EpochOffset{Epoch: -1, Offset: offset}
	}
	ctx, cancel := context.WithTimeout(client.WithoutMetadata(context.WithoutCancel(ctx)), commitTimeout)
	defer cancel()
	client.Library(m.consumer.Client).CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		if failure = err; err != nil {
			return
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				failure = cmp.Or(failure, client.Refused(p.ErrorCode, nil))
			}
		}
	})
	if failure == nil {
		m.committed = positions
	}
	return failure
}
