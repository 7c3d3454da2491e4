package logend

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

const (
	debuggingReplica = -2 // ListOffsets and OffsetForLeaderEpoch: any replica responds
	localCopyReplica = -3 // Fetch: any replica responds, also above its high watermark
	latest           = -1
	fetchBytes       = 8 << 20
)

var errNoResponse = errors.New("no response for this partition")

// Partition names a leaderless partition.
type Partition struct {
	Topic   string
	TopicID uuid.UUID
	ID      int32
	// LeaderEpoch is the current one. A broker responds only once it has applied it, and from then on its log cannot change.
	LeaderEpoch int32
	// Base is the end of another replica's log. If it has records, the report says whether this log holds them all.
	Base End
}

// Report is what a broker said about one partition. End is valid when Err is nil, or with Damaged.
type Report struct {
	End End
	Err error
	// Damaged accompanies KAFKA_STORAGE_ERROR if the replica cannot lead, but is known to hold nothing beyond End.
	Damaged bool
	// LacksPrefix means that the log has lost its oldest segments, so an intact one with the same end is better.
	LacksPrefix bool
	// HoldsBase means that the log begins with Partition.Base, apart from records that retention has deleted.
	HoldsBase bool
}

// Loading reports whether the broker is still opening the log.
func (r Report) Loading() bool { return errors.Is(r.Err, kerr.NotLeaderForPartition) }

type name struct {
	topic string
	id    int32
}

// Query asks one broker about its replicas. Send what Next returns and pass the outcome to Handle until Next returns nil.
//
// One ListOffsets is enough for a Weir broker. Apache Kafka returns the partition's current epoch there instead of the log's last.
// No record can carry the epoch of a leaderless partition, so that is recognisable, and the last batch is fetched for its epoch.
type Query struct {
	partitions []Partition
	reports    []Report
	pending    map[name]int // index into partitions
	listed     bool
	holdsBase  map[name]bool // nil until the broker has compared its logs
}

// NewQuery returns a query for partitions, which are grouped by topic.
func NewQuery(partitions []Partition) *Query {
	q := &Query{partitions: partitions, reports: make([]Report, len(partitions)), pending: map[name]int{}}
	for i, p := range partitions {
		q.pending[name{p.Topic, p.ID}], q.reports[i].Err = i, errNoResponse
	}
	return q
}

// Reports returns one report for each partition, in their order.
func (q *Query) Reports() []Report {
	for i, p := range q.partitions {
		q.reports[i].HoldsBase = q.holdsBase[name{p.Topic, p.ID}]
	}
	return q.reports
}

// Next returns the next request, or nil when the query is finished.
func (q *Query) Next() kmsg.Request {
	switch {
	case len(q.pending) == 0:
		return nil
	case q.listed:
		return q.fetchRequest()
	case q.holdsBase == nil && slices.ContainsFunc(q.partitions, hasBase):
		return q.requestComparison()
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.ReplicaID = req.MaxVersion(), debuggingReplica
	for _, p := range q.partitions {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		t, rp := &req.Topics[len(req.Topics)-1], kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.CurrentLeaderEpoch, rp.Timestamp = p.ID, p.LeaderEpoch, latest
		t.Partitions = append(t.Partitions, rp)
	}
	return req
}

func (q *Query) fetchRequest() kmsg.Request {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.MaxBytes, req.SessionEpoch = req.MaxVersion(), localCopyReplica, fetchBytes, -1
	req.ReplicaState.ID = localCopyReplica
	for i, p := range q.partitions {
		if _, ok := q.pending[name{p.Topic, p.ID}]; !ok {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.Topic, TopicID: p.TopicID})
		}
		t, rp := &req.Topics[len(req.Topics)-1], kmsg.NewFetchRequestTopicPartition()
		rp.Partition, rp.CurrentLeaderEpoch, rp.FetchOffset, rp.PartitionMaxBytes = p.ID, p.LeaderEpoch, q.reports[i].End.Offset-1, fetchBytes
		t.Partitions = append(t.Partitions, rp)
	}
	return req
}

// Handle takes the outcome of the request that Next returned.
func (q *Query) Handle(res kmsg.Response, err error) {
	if err != nil {
		q.fail(err)
		return
	}
	switch res := res.(type) {
	case *kmsg.ListOffsetsResponse:
		q.handleOffsets(res)
	case *kmsg.FetchResponse:
		q.handleFetch(res)
	case *kmsg.OffsetForLeaderEpochResponse:
		q.handleComparison(res)
	default:
		q.fail(errNoResponse)
	}
}

func (q *Query) fail(err error) {
	for _, i := range q.pending {
		q.reports[i].Err = err
	}
	q.pending = nil
}

func (q *Query) handleOffsets(res *kmsg.ListOffsetsResponse) {
	asked := q.pending
	q.pending, q.listed = map[name]int{}, true
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			i, ok := asked[name{t.Topic, p.Partition}]
			switch {
			case !ok:
			case p.ErrorCode == kerr.KafkaStorageError.Code && p.Offset >= 0: // Apache Kafka has -1 there
				q.reports[i] = Report{End: End{p.LeaderEpoch, p.Offset}, Err: kerr.KafkaStorageError, Damaged: true}
			case p.ErrorCode != 0:
				q.reports[i].Err = kerr.ErrorForCode(p.ErrorCode)
			case p.Offset < 0:
			case p.Offset == 0: // an empty log that once led knows an epoch, and must not win by it
				q.reports[i] = Report{End: End{NoEpoch, 0}}
			case p.LeaderEpoch < q.partitions[i].LeaderEpoch:
				q.reports[i] = Report{End: End{p.LeaderEpoch, p.Offset}}
				q.reports[i].LacksPrefix = p.Timestamp == meaning.MissingPrefix
			default:
				q.reports[i].End, q.pending[name{t.Topic, p.Partition}] = End{NoEpoch, p.Offset}, i
			}
		}
	}
}

func (q *Query) handleFetch(res *kmsg.FetchResponse) {
	before, roomLeft := len(q.pending), true
	names := map[uuid.UUID]string{}
	for _, p := range q.partitions {
		names[p.TopicID] = p.Topic
	}
	for _, t := range res.Topics {
		if t.Topic == "" { // from version 13 on
			t.Topic = names[t.TopicID]
		}
		for _, p := range t.Partitions {
			i, ok := q.pending[name{t.Topic, p.Partition}]
			if !ok {
				continue
			}
			r := &q.reports[i]
			roomLeft = roomLeft && len(p.RecordBatches) == 0
			switch last, _, err := batch.NextEntry(p.RecordBatches); {
			case p.ErrorCode == kerr.OffsetOutOfRange.Code: // retention has emptied the log
				r.Err = nil
			case p.ErrorCode != 0:
				r.Err = kerr.ErrorForCode(p.ErrorCode)
			case err == nil:
				r.End.Epoch, r.Err = last.LeaderEpoch(), nil
			case roomLeft: // compaction has removed the last batch
				r.Err = nil
			default: // the response may have been full: fetch again
				continue
			}
			delete(q.pending, name{t.Topic, p.Partition})
		}
	}
	if len(q.pending) == before {
		q.fail(errors.Join(errNoResponse, kerr.ErrorForCode(res.ErrorCode)))
	}
}
