package liverestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// Many clients subscribe only to topics that exist, so any running group may be waiting for a restored one. Without a
// position it would begin where auto.offset.reset says. Only a transaction can commit for a group that has members.

const stopAdvice = "stop their consumers, or name a group that no longer reads the topics with --exclude-group"

// listRunning returns the groups that have members and lack positions. Beside the original, they go on reading that.
func (s *session) listRunning(groups []groupState) []groupState {
	return slices.DeleteFunc(slices.Clone(groups), func(g groupState) bool {
		return !g.hasMembers || len(g.missing) == 0 || s.plan.IsBeside()
	})
}

// listRunningConsumers leaves out share groups, which take no transactions.
func (s *session) listRunningConsumers(groups []groupState) []groupState {
	return slices.DeleteFunc(s.listRunning(groups), func(g groupState) bool { return g.Share })
}

func isAmong(groups []groupState) func(backup.Group) bool {
	ids := map[string]bool{}
	for _, g := range groups {
		ids[g.ID] = true
	}
	return func(g backup.Group) bool { return ids[g.ID] }
}

func quoteGroups(groups []groupState) string {
	var ids []string
	for _, g := range groups {
		ids = append(ids, strconv.Quote(g.ID))
	}
	return cli.Some(ids)
}

// checkStopped refuses the groups whose members may reach a topic before its positions do.
func (s *session) checkStopped(ctx context.Context, groups []groupState) error {
	readers := s.listReaders(ctx, groups)
	if len(readers) == 0 {
		return nil
	}
	return fmt.Errorf("these groups are running, and could skip the restored records: %s; %s",
		quoteGroups(readers), stopAdvice)
}

// listReaders returns the running groups that may subscribe to a topic in which they lack positions.
func (s *session) listReaders(ctx context.Context, groups []groupState) []groupState {
	running := s.listRunning(groups)
	if len(running) == 0 {
		return nil
	}
	var listed []group.Listed
	for _, g := range running {
		listed = append(listed, g.listed)
	}
	described := group.Survey(ctx, s.client, listed, readTimeout)
	return slices.DeleteFunc(running, func(g groupState) bool {
		return !slices.ContainsFunc(g.missing, func(o backup.Offset) bool {
			return mayRead(described[g.ID], g.Share, o.Topic, s.isRenamed(o.Topic))
		})
	})
}

func (s *session) isRenamed(topic string) bool {
	return topic == s.o.As && findTopic(s.point, s.o.Topics[0]).Name != topic
}

// mayRead counts a group whose subscriptions are unknown as a reader of its old topic, but not of a new name.
// So it does with a group that positions cannot protect while it has members, such as a share group.
func mayRead(g *group.Status, mustStop bool, topic string, isRenamed bool) bool {
	subscribes, isKnown := g.Subscribes(topic)
	return subscribes || ((mustStop || !isKnown) && !isRenamed)
}

// previewGroups counts the running consumer groups among those that get their positions.
func (s *session) previewGroups(groups []groupState) {
	isSettable := isAmong(s.listRunningConsumers(groups))
	groups = slices.Clone(groups)
	for i, g := range groups {
		groups[i].hasMembers = g.hasMembers && !isSettable(g.Group)
	}
	s.printGroups(groups)
}

// checkTransactions finds out before any change whether the running groups can get their positions.
func (s *session) checkTransactions(ctx context.Context, groups []groupState) error {
	running := s.listRunningConsumers(groups)
	if len(running) == 0 {
		return nil
	}
	if _, err := s.initProducer(ctx); err != nil {
		return fmt.Errorf("these groups are running, and can get their positions only in a transaction: %s; %w; %s",
			quoteGroups(running), err, stopAdvice)
	}
	return nil
}

// setRunningPositions gives the running groups their positions, and fails if a member may have been faster.
func (s *session) setRunningPositions(ctx context.Context, groups []groupState) error {
	if err := s.checkStopped(ctx, groups); err != nil { // a member may have subscribed since the preview
		return err
	}
	running := s.listRunningConsumers(groups)
	if len(running) == 0 {
		return nil
	}
	if err := s.commitInTransaction(ctx, running); err != nil {
		return fmt.Errorf("the positions of %s cannot be set: %w", quoteGroups(running), err)
	}
	refusal := s.checkStopped(ctx, running)
	if refusal == nil {
		return nil
	}
	// With these positions, the next run would take such a member for one that has read them.
	for i, g := range running {
		running[i].missing = nil
		for _, o := range g.missing {
			none := backup.Offset{Topic: o.Topic, Partition: o.Partition, Offset: -1}
			running[i].missing = append(running[i].missing, none)
		}
	}
	return errors.Join(refusal, s.commitInTransaction(ctx, running))
}

func (s *session) nameTransaction() string { return "weir-" + s.link }

// initProducer returns once the previous transaction has ended in all its groups.
func (s *session) initProducer(ctx context.Context) (*kmsg.InitProducerIDResponse, error) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = new(s.nameTransaction())
	req.TransactionTimeoutMillis = int32(readTimeout.Milliseconds())
	producer, err := client.Send[*kmsg.InitProducerIDResponse](ctx, s.client, "initTransactions", req)
	if err != nil {
		return nil, fmt.Errorf("the transactional id %s cannot be used: %w", s.nameTransaction(), err)
	}
	return producer, nil
}

// commitInTransaction stores the missing positions, and returns once consumers can read them.
func (s *session) commitInTransaction(ctx context.Context, groups []groupState) error {
	return s.retry(ctx, func() error {
		producer, err := s.initProducer(ctx)
		if err != nil {
			return err
		}
		for _, g := range groups {
			if err := s.addToTransaction(ctx, producer, g); err != nil {
				return fmt.Errorf("group %q: %w", g.ID, err)
			}
		}
		end := &kmsg.EndTxnRequest{
			TransactionalID: s.nameTransaction(), Commit: true,
			ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
		}
		if _, err := client.Send[*kmsg.EndTxnResponse](ctx, s.client, "commitTransaction", end); err != nil {
			return err
		}
		_, err = s.initProducer(ctx)
		return err
	})
}

func (s *session) addToTransaction(ctx context.Context, producer *kmsg.InitProducerIDResponse, g groupState) error {
	const call = "sendOffsetsToTransaction"
	add := &kmsg.AddOffsetsToTxnRequest{
		TransactionalID: s.nameTransaction(), Group: g.ID,
		ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
	}
	if _, err := client.Send[*kmsg.AddOffsetsToTxnResponse](ctx, s.client, call, add); err != nil {
		return err
	}
	for some := range slices.Chunk(g.missing, offsetsPerCommit) {
		rows := map[string][]kmsg.TxnOffsetCommitRequestTopicPartition{}
		for _, o := range some {
			rows[o.Topic] = append(rows[o.Topic], kmsg.TxnOffsetCommitRequestTopicPartition{
				Partition: o.Partition, Offset: o.Offset, Metadata: &o.Metadata, LeaderEpoch: -1,
			})
		}
		req := &kmsg.TxnOffsetCommitRequest{
			TransactionalID: s.nameTransaction(), Group: g.ID, Generation: -1,
			ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
		}
		for name, partitions := range rows {
			t := s.view.Topic(name)
			if t == nil {
				return fmt.Errorf("topic %s is not listed", name)
			}
			row := kmsg.TxnOffsetCommitRequestTopic{Topic: name, TopicID: t.ID, Partitions: partitions}
			req.Topics = append(req.Topics, row)
		}
		_, err := client.SendWhole[*kmsg.TxnOffsetCommitResponse](ctx, s.client, call, client.Routed, req)
		if err != nil {
			return err
		}
	}
	return nil
}
