package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/replication/fitness"
	"weir/internal/replication/partition"
	"weir/internal/storage"
	"weir/internal/storage/audit"
	"weir/internal/storage/checkpoint"
)

// An operator may remove the oldest segments from all replicas to free their disks. Neither waiting nor fetching a log
// again brings those back. So a replica that lacks only such records asks the others where their logs start.

// askStartsTimeout bounds how long that question delays the repair of a replica.
const askStartsTimeout = 5 * time.Second

var errPrefixSurvives = errors.New("another replica may have the missing records")

// prefixFate is what is known about the oldest records that a replica lacks.
type prefixFate uint8

const (
	prefixMaySurvive prefixFate = iota // also for a replica with other damage, or none
	prefixAskedFor
	prefixGone
)

// findPrefixFate does not wait for the other brokers. It has the partition placed again for their responses.
func (b *workBatch) findPrefixFate(img *image.Image, p *placement, s state) prefixFate {
	lacksRecords := s.reasons == fitness.Incomplete || s.reasons == fitness.Partial
	staysClosed := s.replica == nil && lacksRecords && s.verdict.Action != fitness.AcceptLoss
	if !staysClosed || tiered(img, p.topic.Name) {
		return prefixMaySurvive
	}
	log, _ := b.o.Dirs.Log(p.name())
	if log == nil || log.TopicID() != p.topic.ID || !lacksOnlyPrefix(log.Audit(p.part.LeaderEpoch).Findings) {
		return prefixMaySurvive
	}
	others := slices.DeleteFunc(slices.Clone(p.part.Replicas), func(id int32) bool { return id == b.o.NodeID })
	isDown := func(id int32) bool {
		broker, registered := img.Broker(id)
		return !registered || !broker.Active()
	}
	if slices.ContainsFunc(others, isDown) {
		b.m.ledger.retryLater(p.key())
		return prefixMaySurvive
	}
	name := p.name()
	_, err := b.pollDownload(p.key(), log, p.part.LeaderEpoch, func(ctx context.Context) (storage.PrefixState, error) {
		return storage.PrefixState{}, confirmStarts(ctx, b.o, others, name, log.LocalStart())
	})
	switch {
	case err == nil:
		return prefixGone
	case errors.Is(err, errPrefixPending):
		b.m.ledger.retryLater(p.key())
		return prefixAskedFor
	case !errors.Is(err, errPrefixSurvives):
		b.o.Logger.Debug("cannot compare the starts of a partition's logs", "partition", name.String(), "err", err)
		b.m.ledger.retryLater(p.key())
	}
	return prefixMaySurvive
}

func lacksOnlyPrefix(findings audit.Findings) bool {
	isOther := func(f audit.Finding) bool { return f.Kind != audit.MissingPrefix }
	return findings.Has(audit.MissingPrefix) && !slices.ContainsFunc(findings.Permanent(), isOther)
}

// confirmStarts returns nil if each of the brokers reports that its log has nothing below an offset.
func confirmStarts(ctx context.Context, o *Options, ids []int32, name checkpoint.TopicPartition, offset int64) error {
	ctx, cancel := clock.WithTimeout(ctx, o.Clock, askStartsTimeout)
	defer cancel()
	for _, id := range ids {
		broker := o.Connect(id, fmt.Sprintf("broker-%d-repair", o.NodeID))
		holds, err := holdsBelow(ctx, broker, name, offset)
		broker.Close()
		if err != nil {
			return fmt.Errorf("broker %d: %w", id, err)
		}
		if holds {
			return errPrefixSurvives
		}
	}
	return nil
}

// holdsBelow reports whether a broker's log has records below an offset. A new, empty log starts at 0 but has none.
func holdsBelow(ctx context.Context, broker Peer, name checkpoint.TopicPartition, offset int64) (bool, error) {
	start, err := requestOffset(ctx, broker, name, askStart)
	if err != nil || start >= offset {
		return false, err
	}
	end, err := requestOffset(ctx, broker, name, askEnd)
	if errors.Is(err, kerr.KafkaStorageError) { // a damaged log does not tell its end
		return true, nil
	}
	return end > start, err
}

func requestOffset(ctx context.Context, broker Peer, name checkpoint.TopicPartition, which int64) (int64, error) {
	const anyReplica = -2
	topic := kmsg.ListOffsetsRequestTopic{Topic: name.Topic}
	topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsRequestTopicPartition{
		Partition: name.Partition, CurrentLeaderEpoch: partition.None, Timestamp: which,
	})
	req := &kmsg.ListOffsetsRequest{Version: 4, ReplicaID: anyReplica, Topics: []kmsg.ListOffsetsRequestTopic{topic}}
	res, err := broker.Do(ctx, req)
	if err != nil {
		return 0, err
	}
	topics := res.(*kmsg.ListOffsetsResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return 0, errors.New("no response for this partition")
	}
	row := topics[0].Partitions[0]
	if row.ErrorCode == kerr.KafkaStorageError.Code && row.Offset >= 0 { // see DamagedStart
		return row.Offset, nil
	}
	return row.Offset, kerr.ErrorForCode(row.ErrorCode)
}

// DamagedStart returns the first offset in the files of a replica that is offline, if its log could be opened.
func (m *Manager) DamagedStart(topic uuid.UUID, id int32) (int64, bool) {
	name, hosted := hostedName(m.image.Load(), image.PartitionID{Topic: topic, Partition: id}, m.o.NodeID)
	log, _ := m.o.Dirs.Log(name)
	if !hosted || log == nil || m.Stalled(name) || log.TopicID() != topic {
		return 0, false
	}
	return log.LocalStart(), true
}
