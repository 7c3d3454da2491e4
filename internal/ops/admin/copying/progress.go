package copying

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/poll"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

// retryInterval is the pause while a coordinator completes an earlier transaction.
const retryInterval = 20 * time.Millisecond

// span is the offsets of one partition that are left to copy.
type span struct {
	next, end int64
	placement string // keptPartitions, the name of a hash, or "" for the hash that the target shows
}

// ranges has a span for each of the source's partitions that is copied.
type ranges map[int32]span

func (r ranges) count() (offsets int64) {
	for _, s := range r {
		offsets += max(s.end-s.next, 0)
	}
	return offsets
}

// storedSpan is the metadata of a committed offset.
type storedSpan struct {
	Task      string `json:"copy"`
	End       int64  `json:"end"`
	Placement string `json:"placement,omitzero"`
}

// identify returns a text that differs between copies with other topics or another selection.
func identify(o Options) string {
	text := fmt.Sprintf("%q %v %q", o.From.Name, o.From.ID, o.Selection)
	if o.To != nil {
		text += fmt.Sprintf(" %q %v %t", o.To.Name, o.To.ID, o.isWithinCluster())
	}
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:6])
}

// loadProgress reads the group's offsets. It refuses a group that belongs to an application, or to another copy.
func (plan *Plan) loadProgress(ctx context.Context) (ranges, error) {
	commits, err := group.Committed(ctx, plan.Source, plan.Name)
	if err != nil {
		return nil, fmt.Errorf("reading the copy's progress from group %s: %w", plan.Name, err)
	}
	stored := ranges{}
	for p, commit := range commits {
		var s storedSpan
		err := json.Unmarshal([]byte(commit.Metadata), &s)
		if err != nil || s.Task != plan.task || p.Topic != plan.From.Name {
			return nil, admin.Refusef("group %s has the offsets of an application or of another copy; "+
				"choose another name", plan.Name)
		}
		stored[p.Partition] = span{next: commit.Offset, end: s.End, placement: s.Placement}
	}
	return stored, nil
}

// reloadProgress takes over what an earlier run has committed since the plan was made. That run must have been fenced.
func (plan *Plan) reloadProgress(ctx context.Context) error {
	now, err := plan.loadProgress(ctx)
	if err != nil {
		return err
	}
	if !maps.EqualFunc(now, plan.stored, func(a, b span) bool { return a.end == b.end }) {
		return admin.Refusef("another run of this copy has started since the preview, so nothing was copied")
	}
	for id, s := range plan.ranges {
		s.next = max(s.next, now[id].next)
		plan.ranges[id] = s
	}
	return nil
}

// checkAlone fails if the group's offsets are not those that this run has stored. Between clusters, no transaction
// fences a second run.
func (plan *Plan) checkAlone(ctx context.Context, stored ranges) error {
	now, err := plan.loadProgress(ctx)
	if err == nil && !maps.EqualFunc(now, stored, func(a, b span) bool { return a.next == b.next }) {
		return errors.New("another run of this copy has taken over, or its group was changed")
	}
	return err
}

// listCommits returns the offsets that record the progress of some ranges.
func (plan *Plan) listCommits(r ranges) (map[client.Partition]group.Commit, error) {
	commits := map[client.Partition]group.Commit{}
	for id, s := range r {
		metadata, err := json.Marshal(storedSpan{Task: plan.task, End: s.end, Placement: s.placement})
		if err != nil {
			return nil, err
		}
		p := client.Partition{Topic: plan.From.Name, Partition: id}
		commits[p] = group.Commit{Offset: s.next, LeaderEpoch: -1, Metadata: string(metadata)}
	}
	return commits, nil
}

// storeProgress commits offsets outside a transaction.
func (plan *Plan) storeProgress(ctx context.Context, r ranges) error {
	commits, err := plan.listCommits(r)
	if err == nil {
		err = group.StoreCommits(ctx, plan.Source, plan.Name, commits)
	}
	if err != nil {
		return fmt.Errorf("storing the copy's progress in group %s: %w", plan.Name, err)
	}
	return nil
}

// addProgress adds offsets to a producer's open transaction. The client library does that only for a group's member.
func (plan *Plan) addProgress(ctx context.Context, producer *client.Client, r ranges) error {
	commits, err := plan.listCommits(r)
	if err != nil {
		return err
	}
	id, epoch, err := client.Library(producer).ProducerID(ctx)
	if err != nil {
		return err
	}
	add := &kmsg.AddOffsetsToTxnRequest{
		TransactionalID: plan.Name, ProducerID: id, ProducerEpoch: epoch, Group: plan.Name,
	}
	row := kmsg.TxnOffsetCommitRequestTopic{Topic: plan.From.Name, TopicID: plan.From.ID}
	for p, commit := range commits {
		row.Partitions = append(row.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{
			Partition: p.Partition, Offset: commit.Offset, LeaderEpoch: -1, Metadata: &commit.Metadata,
		})
	}
	commit := &kmsg.TxnOffsetCommitRequest{
		TransactionalID: plan.Name, ProducerID: id, ProducerEpoch: epoch, Group: plan.Name, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{row},
	}
	return poll.Until(ctx, retryInterval, func() (bool, error) {
		err := sendOffsets(ctx, producer, add, commit)
		if errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
			return true, fmt.Errorf("topic %s was deleted", plan.From.Name)
		}
		if kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions) {
			return false, nil
		}
		return true, err
	})
}

func sendOffsets(
	ctx context.Context, c *client.Client, add *kmsg.AddOffsetsToTxnRequest, commit *kmsg.TxnOffsetCommitRequest,
) error {
	added, err := add.RequestWith(ctx, client.Library(c))
	if err != nil {
		return err
	}
	if added.ErrorCode != 0 {
		return kerr.ErrorForCode(added.ErrorCode)
	}
	committed, err := commit.RequestWith(ctx, client.Library(c))
	if err != nil {
		return err
	}
	row, err := client.Single(committed.Topics)
	if err != nil {
		return err
	}
	isRefused := func(p kmsg.TxnOffsetCommitResponseTopicPartition) bool { return p.ErrorCode != 0 }
	if i := slices.IndexFunc(row.Partitions, isRefused); i >= 0 {
		return kerr.ErrorForCode(row.Partitions[i].ErrorCode)
	}
	return nil
}
