package endurance

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// changelogTopic is created by the streams group's coordinator.
const changelogTopic = "store-changelog"

// streamsMember speaks the protocol of streams groups itself, because franz-go has no client for it. Its tasks only consume.
type streamsMember struct {
	*group
	client      *kgo.Client
	coordinator *kgo.Broker // nil while it is unknown
	id          string
	epoch       int32

	assigned, running []int32 // tasks, which are the partitions of the input
	topicID           [16]byte
	uncommitted       map[int32]int64
}

// runStreamsMember returns when ctx ends or the member is fenced.
func (g *group) runStreamsMember(ctx context.Context) error {
	return g.site.withClient(func(client *kgo.Client) error {
		m := &streamsMember{group: g, client: client, id: rand.Text(), uncommitted: map[int32]int64{}}
		for ctx.Err() == nil {
			err := m.exchange(ctx)
			if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedMemberEpoch) {
				return nil
			}
			if refusal, ok := errors.AsType[*kerr.Error](err); ok && !refusal.Retriable && refusal != kerr.StaleMemberEpoch {
				return err
			}
			if err := m.consume(ctx); err != nil {
				return err
			}
		}
		m.epoch = -1
		leaving, cancel := context.WithTimeout(client.Context(), 2*time.Second)
		defer cancel()
		_ = m.sendHeartbeat(leaving) // if it fails, the session expires
		return nil
	}, kgo.FetchMaxWait(tick))
}

// exchange commits, sends a heartbeat, and takes up the tasks of its response.
func (m *streamsMember) exchange(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	committed := m.commit(ctx)
	if err := m.sendHeartbeat(ctx); err != nil {
		m.coordinator = nil
		return err
	}
	return errors.Join(committed, m.switchTasks(ctx))
}

func (m *streamsMember) sendHeartbeat(ctx context.Context) error {
	if m.coordinator == nil {
		found := kadm.NewClient(m.client).FindGroupCoordinators(ctx, m.name)
		if err := found.Error(); err != nil {
			return err
		}
		m.coordinator = m.client.Broker(int(found[m.name].NodeID))
	}
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = m.name, m.id, m.epoch
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	if len(m.running) > 0 {
		req.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: m.running}}
	}
	if m.epoch == 0 {
		req.ProcessID, req.RebalanceTimeoutMillis = &m.id, 6000
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: "0", SourceTopics: []string{m.input.Topic}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: changelogTopic}},
		}}}
	}
	res, err := req.RequestWith(ctx, m.coordinator)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(res.ErrorCode); err != nil {
		return err
	}
	if m.epoch = res.MemberEpoch; res.ActiveTasks != nil {
		m.assigned = nil
		for _, tasks := range res.ActiveTasks {
			m.assigned = append(m.assigned, tasks.Partitions...)
		}
	}
	return nil
}

// switchTasks restarts all tasks at their committed offsets if the assignment has changed.
func (m *streamsMember) switchTasks(ctx context.Context) error {
	if slices.Equal(m.assigned, m.running) {
		return nil
	}
	admin, topic := kadm.NewClient(m.client), m.input.Topic
	topics, err := admin.ListTopics(ctx, topic)
	if err := errors.Join(err, topics.Error()); err != nil {
		return err
	}
	offsets, err := fetchOffsets(ctx, admin, m.name, topic)
	if err != nil {
		return err
	}
	starts := map[int32]kgo.Offset{}
	for _, p := range m.assigned {
		starts[p] = kgo.NewOffset().At(offsets[p])
	}
	m.client.RemoveConsumePartitions(map[string][]int32{topic: m.running})
	m.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: starts})
	m.running, m.topicID = m.assigned, topics[topic].ID
	clear(m.uncommitted)
	return nil
}

// consume reads until the next heartbeat is due.
func (m *streamsMember) consume(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	for ctx.Err() == nil {
		fetches := m.client.PollFetches(ctx)
		if err := m.reader.Check(fetches); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) { m.uncommitted[r.Partition] = r.Offset + 1 })
	}
	return nil
}

func (m *streamsMember) commit(ctx context.Context) error {
	if len(m.uncommitted) == 0 {
		return nil
	}
	topic := kmsg.OffsetCommitRequestTopic{Topic: m.input.Topic, TopicID: m.topicID}
	for p, offset := range m.uncommitted {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: offset, LeaderEpoch: -1})
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation, req.Topics = m.name, m.id, m.epoch, []kmsg.OffsetCommitRequestTopic{topic}
	res, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return err
	}
	for _, p := range res.Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return err
		}
		delete(m.uncommitted, p.Partition)
	}
	return nil
}
