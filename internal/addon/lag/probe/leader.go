package probe

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/lag"
	"weir/internal/common/protocol/query"
)

// The isolation levels of a fetch.
const (
	readUncommitted = 0
	readCommitted   = 1
)

// The reasons why a leader returns no records.
var (
	ErrMayNotRead = errors.New("READ on the topic is needed")
	ErrThrottled  = errors.New("a quota delays the reads")
)

// Leader is a Source that sends requests to one broker, which may run Apache Kafka. It checks its rights first, because
// brokers log each denial.
type Leader struct {
	Send query.Client
}

type topicPartition struct {
	topic string
	index int32
}

func (p Partition) name() topicPartition { return topicPartition{p.Topic, p.Index} }

// DescribeLogs needs READ on the topics, and DESCRIBE on the cluster for their sizes.
func (l Leader) DescribeLogs(ctx context.Context, partitions map[Partition]Policy) (map[Partition]Log, error) {
	readable, rightsErr := l.keepReadable(ctx, slices.Collect(maps.Keys(partitions)))
	var tiered, sized []Partition
	for _, p := range readable {
		if partitions[p].Tiered {
			tiered = append(tiered, p)
		}
		if partitions[p].LimitsSize() {
			sized = append(sized, p)
		}
	}
	starts, startsErr := l.listOffsets(ctx, readable, query.Earliest)
	localStarts, localErr := l.listOffsets(ctx, tiered, query.EarliestLocal)
	sizes, sizesErr := l.readSizes(ctx, sized)
	logs := map[Partition]Log{}
	for _, p := range readable {
		start, hasStart := starts[p.name()]
		local, hasLocal := localStarts[p.name()]
		switch {
		case !hasStart:
			continue
		case !partitions[p].Tiered:
			local = start
		case !hasLocal:
			local = -1
		}
		logs[p] = Log{Start: start, LocalStart: local, LocalBytes: sizes[p.name()]}
	}
	return logs, cmp.Or(rightsErr, startsErr, localErr, sizesErr)
}

func groupByTopic(partitions []Partition) map[string][]Partition {
	topics := map[string][]Partition{}
	for _, p := range partitions {
		topics[p.Topic] = append(topics[p.Topic], p)
	}
	return topics
}

func (l Leader) keepReadable(ctx context.Context, partitions []Partition) ([]Partition, error) {
	topics, req := groupByTopic(partitions), kmsg.NewPtrMetadataRequest()
	req.IncludeTopicAuthorizedOperations = true
	for name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	res, err := l.Send(ctx, req)
	if err != nil {
		return nil, err
	}
	var readable []Partition
	for _, t := range res.(*kmsg.MetadataResponse).Topics {
		if t.Topic != nil && t.AuthorizedOperations&(1<<kmsg.ACLOperationRead) != 0 {
			readable = append(readable, topics[*t.Topic]...)
		} else {
			err = cmp.Or(err, kerr.ErrorForCode(t.ErrorCode), ErrMayNotRead)
		}
	}
	return readable, err
}

func (l Leader) listOffsets(ctx context.Context, partitions []Partition, at int64) (map[topicPartition]int64, error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	asked := make([]query.Partition, len(partitions))
	for i, p := range partitions {
		asked[i] = query.Partition{Topic: p.Topic, Index: p.Index, LeaderEpoch: p.LeaderEpoch}
	}
	results, err := l.Send.ListOffsets(ctx, query.Lookup{Timestamp: at}, asked...)
	offsets := map[topicPartition]int64{}
	for i, result := range results {
		if result.Err == nil {
			offsets[partitions[i].name()] = result.Value
		} else if !errors.Is(result.Err, query.ErrIncomplete) { // a leader may know no local start
			err = cmp.Or(err, result.Err)
		}
	}
	return offsets, err
}

var errMayNotDescribe = errors.New("DESCRIBE on the cluster is needed for the sizes of logs")

func (l Leader) readSizes(ctx context.Context, partitions []Partition) (map[topicPartition]int64, error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	res, err := l.Send(ctx, &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true})
	if err != nil {
		return nil, err
	}
	if res.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribe) == 0 {
		return nil, errMayNotDescribe
	}
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for name, some := range groupByTopic(partitions) {
		topic := kmsg.DescribeLogDirsRequestTopic{Topic: name}
		for _, p := range some {
			topic.Partitions = append(topic.Partitions, p.Index)
		}
		req.Topics = append(req.Topics, topic)
	}
	res, err = l.Send(ctx, req)
	if err != nil {
		return nil, err
	}
	described, sizes := res.(*kmsg.DescribeLogDirsResponse), map[topicPartition]int64{}
	for _, dir := range described.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if !p.IsFuture {
					sizes[topicPartition{t.Topic, p.Partition}] = p.Size
				}
			}
		}
	}
	return sizes, kerr.ErrorForCode(described.ErrorCode)
}

// ReadBatches sends a fetch, and a second one for the offsets that an open transaction holds back. Neither waits for
// records. It returns ErrThrottled once a quota applies, because applications may share that quota.
func (l Leader) ReadBatches(ctx context.Context, reads []Read) (map[Partition]lag.Batches, error) {
	batches, err := l.fetch(ctx, reads, readCommitted)
	if _, isPartial := errors.AsType[*ReadError](err); err != nil && !isPartial {
		return batches, err
	}
	held := slices.DeleteFunc(slices.Clone(reads), func(r Read) bool { return !batches[r.Partition].IsUnstable })
	if len(held) == 0 {
		return batches, err
	}
	unstable, heldErr := l.fetch(ctx, held, readUncommitted)
	for p, read := range unstable {
		batches[p] = lag.Batches{Data: read.Data, IsUnstable: true}
	}
	return batches, cmp.Or(heldErr, err)
}

func (l Leader) fetch(ctx context.Context, reads []Read, isolation int8) (map[Partition]lag.Batches, error) {
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel = isolation
	index, names, asked := map[string]int{}, map[[16]byte]string{}, map[topicPartition]Read{}
	for _, r := range reads {
		if _, isListed := index[r.Topic]; !isListed {
			index[r.Topic], names[r.TopicID] = len(req.Topics), r.Topic
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: r.Topic, TopicID: r.TopicID})
		}
		row := kmsg.NewFetchRequestTopicPartition()
		row.Partition, row.CurrentLeaderEpoch = r.Index, r.LeaderEpoch
		row.FetchOffset, row.PartitionMaxBytes = r.Offset, r.MaxBytes
		topic := &req.Topics[index[r.Topic]]
		topic.Partitions = append(topic.Partitions, row)
		asked[r.name()] = r
	}
	res, err := l.Send(ctx, req)
	if err != nil {
		return nil, err
	}
	fetched, batches := res.(*kmsg.FetchResponse), map[Partition]lag.Batches{}
	for _, t := range fetched.Topics {
		for _, p := range t.Partitions {
			r, isAsked := asked[topicPartition{cmp.Or(t.Topic, names[t.TopicID]), p.Partition}]
			if isAsked && p.ErrorCode == 0 {
				batches[r.Partition] = lag.Batches{
					Data: p.RecordBatches, Aborted: p.AbortedTransactions,
					IsUnstable: len(p.RecordBatches) == 0 && r.Offset >= p.LastStableOffset,
				}
			} else if isAsked && err == nil {
				err = &ReadError{r.Partition, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	if fetched.ThrottleMillis > 0 {
		return batches, ErrThrottled
	}
	return batches, cmp.Or(kerr.ErrorForCode(fetched.ErrorCode), err)
}
