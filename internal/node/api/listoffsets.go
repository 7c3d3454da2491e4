package api

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/audit"
)

// ListOffsets finds offsets by time (API key 2), versions 0–11.
//
//	v0   a list of segment starts, newest first, then the log end
//	v1   one offset, by the first record at or after the time
//	v2   isolation level
//	v4   leader epochs (KIP-320)
//	v7   -3: the record with the largest timestamp (KIP-734)
//	v8   -4: earliest local (KIP-405)
//	v9   -5: latest tiered (KIP-1005)
//	v10  how long to wait for remote storage (KIP-1075)
//	v11  -6: earliest pending upload (KIP-1023)
//
// Without tiered storage -4 is the log start offset, and -5 and -6 are -1, as in Kafka.
type ListOffsets struct {
	Images   Images
	Replicas Replicas
	// Remote is nil without tiered storage, and Clock is then not needed.
	Remote wholelog.Remote
	Clock  clock.Clock
}

// parallelLookups is how many partitions of one request wait for the store at a time.
const parallelLookups = 64

// remoteLookup is a row of a response that may have to wait for the store.
type remoteLookup struct {
	replica *partition.Replica
	query   *kmsg.ListOffsetsRequestTopicPartition
	topic   int // the row's place in the response
	row     int
}

// debuggingReplica is the replica id of tools that ask each replica, not the leader.
const debuggingReplica = -2

// The negative timestamps.
const (
	tsLatest                int64 = -1
	tsEarliest              int64 = -2
	tsMax                   int64 = -3
	tsEarliestLocal         int64 = -4
	tsLatestTiered          int64 = -5
	tsEarliestPendingUpload int64 = -6
)

// specialSince is the first version that knows each of them.
func specialSince(ts int64) (int16, bool) {
	switch ts {
	case tsLatest, tsEarliest:
		return 0, true
	case tsMax:
		return 7, true
	case tsEarliestLocal:
		return 8, true
	case tsLatestTiered:
		return 9, true
	case tsEarliestPendingUpload:
		return 11, true
	}
	return 0, ts >= 0
}

// Key is ListOffsets.
func (*ListOffsets) Key() kmsg.Key { return kmsg.ListOffsets }

// Handle answers each partition on its own.
func (l *ListOffsets) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ListOffsetsRequest](r)
	res := responseTo[*kmsg.ListOffsetsResponse](r)
	twice := duplicateOffsets(req)
	var remote []remoteLookup
	for i := range req.Topics {
		t := &req.Topics[i]
		rt := kmsg.NewListOffsetsResponseTopic()
		rt.Topic = t.Topic
		for j := range t.Partitions {
			q := &t.Partitions[j]
			rp := kmsg.NewListOffsetsResponseTopicPartition()
			rp.Partition = q.Partition
			rp.Offset, rp.Timestamp, rp.LeaderEpoch = -1, -1, -1
			var err error
			if told, dup := twice[partKey{topic: t.Topic, partition: q.Partition}]; !dup {
				var replica *partition.Replica
				if replica, err = l.resolve(req, t.Topic, q); err == nil && l.mayWait(req, replica, q) {
					remote = append(remote, remoteLookup{replica, q, len(res.Topics), len(rt.Partitions)})
				} else if err == nil {
					err = l.one(ctx, req, replica, q, &rp)
				}
			} else if told {
				continue // one row for all
			} else {
				twice[partKey{topic: t.Topic, partition: q.Partition}] = true
				err = kerr.InvalidRequest
			}
			rp.ErrorCode = code(err)
			if rp.ErrorCode == kerr.FencedLeaderEpoch.Code && c.Conn.Quirks().Has(software.KeepsFencedEpoch) {
				rp.ErrorCode = kerr.NotLeaderForPartition.Code
			}
			l.addDamagedReach(req, t.Topic, q, &rp)
			if req.Version == 0 && rp.OldStyleOffsets == nil {
				rp.OldStyleOffsets = []int64{}
			}
			if err := c.reserveRow(&rp.OldStyleOffsets); err != nil {
				return wire.Fail{Err: err}
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		if len(rt.Partitions) > 0 || len(t.Partitions) == 0 {
			res.Topics = append(res.Topics, rt)
		}
	}
	l.awaitRemote(ctx, req, res, remote)
	return reply(res)
}

// addDamagedReach puts the end of a damaged replica beside its error, so that an election need not wait for it.
func (l *ListOffsets) addDamagedReach(
	req *kmsg.ListOffsetsRequest, topic string, q *kmsg.ListOffsetsRequestTopicPartition, rp *kmsg.ListOffsetsResponseTopicPartition,
) {
	if rp.ErrorCode == 0 || req.ReplicaID != debuggingReplica || q.Timestamp != tsLatest {
		return
	}
	if t, ok := l.Images.Image().Topic(topic); ok {
		if reach, known := l.Replicas.DamagedReach(t.ID, q.Partition, q.CurrentLeaderEpoch); known {
			rp.ErrorCode, rp.Offset, rp.LeaderEpoch = kerr.KafkaStorageError.Code, reach.Offset, reach.Epoch
		}
	}
}

func (l *ListOffsets) mayWait(req *kmsg.ListOffsetsRequest, r *partition.Replica, q *kmsg.ListOffsetsRequestTopicPartition) bool {
	return l.Remote != nil && req.Version > 0 && (q.Timestamp >= 0 || q.Timestamp == tsMax) && wholelog.HasRemote(r)
}

// awaitRemote fills in the rows that need the store. Those that are not found in time get REQUEST_TIMED_OUT.
func (l *ListOffsets) awaitRemote(ctx context.Context, req *kmsg.ListOffsetsRequest, res *kmsg.ListOffsetsResponse, lookups []remoteLookup) {
	if len(lookups) == 0 {
		return
	}
	timeout := l.Remote.LookupTimeout()
	if req.Version >= 10 && req.TimeoutMillis > 0 {
		timeout = time.Duration(req.TimeoutMillis) * time.Millisecond
	}
	ctx, cancel := clock.WithTimeout(ctx, l.Clock, timeout)
	defer cancel()
	clock.All(l.Clock, len(lookups), parallelLookups, func(i int) {
		x := lookups[i]
		rp := &res.Topics[x.topic].Partitions[x.row]
		rp.ErrorCode = code(l.one(ctx, req, x.replica, x.query, rp))
	})
}

// duplicateOffsets lists partitions that a request names more than once (K18);
// the value is for the caller, to note that it has told so.
func duplicateOffsets(req *kmsg.ListOffsetsRequest) map[partKey]bool {
	seen, twice := map[partKey]struct{}{}, map[partKey]bool{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			k := partKey{topic: t.Topic, partition: p.Partition}
			if _, ok := seen[k]; ok && req.Version > 0 {
				twice[k] = false
			}
			seen[k] = struct{}{}
		}
	}
	return twice
}

// resolve checks a partition's query, and finds its replica.
func (l *ListOffsets) resolve(req *kmsg.ListOffsetsRequest, topic string, q *kmsg.ListOffsetsRequestTopicPartition) (*partition.Replica, error) {
	if since, known := specialSince(q.Timestamp); !known || req.Version < since {
		return nil, kerr.UnsupportedVersion
	}
	img := l.Images.Image()
	t, ok := img.Topic(topic)
	if !ok {
		return nil, errUnknownPartition
	}
	return find(img, l.Replicas, t, q.Partition)
}

func (l *ListOffsets) one(
	ctx context.Context, req *kmsg.ListOffsetsRequest, replica *partition.Replica,
	q *kmsg.ListOffsetsRequestTopicPartition, rp *kmsg.ListOffsetsResponseTopicPartition,
) (err error) {
	if req.Version == 0 {
		if err := replica.CheckEpoch(partition.None); err != nil {
			return err
		}
		rp.OldStyleOffsets, err = l.oldStyle(replica, q.Timestamp, int(q.MaxNumOffsets))
		return err
	}
	found, ok, err := l.lookup(ctx, req, replica, q)
	if err != nil || !ok {
		return oldClientCode(req.Version, err)
	}
	rp.Offset, rp.Timestamp, rp.LeaderEpoch = found.Offset, found.Timestamp, found.LeaderEpoch
	return nil
}

// oldClientCode replaces errors that clients before v5 do not know.
func oldClientCode(version int16, err error) error {
	var notYet *partition.OffsetNotAvailableError
	if version < 5 && errors.As(err, &notYet) {
		return kerr.LeaderNotAvailable
	}
	return err
}

func (l *ListOffsets) lookup(
	ctx context.Context, req *kmsg.ListOffsetsRequest, r *partition.Replica, q *kmsg.ListOffsetsRequestTopicPartition,
) (storage.TimestampOffset, bool, error) {
	isolation := partition.ReadUncommitted
	switch {
	case req.ReplicaID == debuggingReplica:
		isolation = partition.ReadCopyEnd
	case req.ReplicaID != -1:
		isolation = partition.ReadLogEnd
	case req.IsolationLevel == 1:
		isolation = partition.ReadCommitted
	}
	at := func(off int64, err error) (storage.TimestampOffset, bool, error) {
		t := storage.TimestampOffset{Timestamp: -1, Offset: off, LeaderEpoch: -1}
		if err == nil {
			if e, ok := r.Log().EpochAt(off); ok {
				t.LeaderEpoch = e
			}
		}
		return t, true, err
	}
	switch q.Timestamp {
	case tsLatest:
		off, err := r.Latest(q.CurrentLeaderEpoch, isolation)
		t, ok, err := at(off, err)
		if err == nil && isolation == partition.ReadUncommitted {
			t.LeaderEpoch = r.Status().LeaderEpoch
		}
		if err == nil && isolation == partition.ReadCopyEnd {
			t = describeCopyEnd(r, t)
		}
		return t, ok, err
	case tsMax:
		return wholelog.OrLocal(l.Remote).MaxTimestamp(ctx, r, q.CurrentLeaderEpoch, isolation)
	case tsEarliest, tsEarliestLocal, tsLatestTiered, tsEarliestPendingUpload:
		err := r.CheckEpoch(q.CurrentLeaderEpoch)
		if isolation == partition.ReadCopyEnd && q.Timestamp == tsEarliest { // a follower responds too
			_, err = r.Latest(q.CurrentLeaderEpoch, isolation)
		}
		if err != nil {
			return storage.TimestampOffset{}, false, err
		}
		return at(l.boundary(r, q.Timestamp))
	}
	return wholelog.OrLocal(l.Remote).OffsetForTimestamp(ctx, r, q.Timestamp, q.CurrentLeaderEpoch, isolation)
}

// describeCopyEnd adds to a log's end what unclean recovery needs to rank the replica.
func describeCopyEnd(r *partition.Replica, end storage.TimestampOffset) storage.TimestampOffset {
	current := r.Status().LeaderEpoch
	if r.Log().Audit(current).Findings.Has(audit.MissingPrefix) {
		end.Timestamp = meaning.MissingPrefix
	}
	// A former leader that has appended nothing still knows its epoch. That outranks other logs only if it has
	// committed all that it inherited. Otherwise a later leader may have committed records that it lacks.
	if recordEpoch, known := r.Log().EpochAt(end.Offset - 1); known && r.Log().HighWatermark() < end.Offset {
		end.LeaderEpoch = recordEpoch
	}
	return end
}

// boundary returns where the log or one of its tiers begins or ends, or -1.
func (l *ListOffsets) boundary(r *partition.Replica, which int64) (int64, error) {
	switch {
	case which == tsEarliest:
		return wholelog.LogStart(r)
	case which == tsEarliestLocal:
		return r.Log().LocalStart(), nil
	case l.Remote == nil || !r.Log().Prefix().Tiered():
		return -1, nil
	}
	highest, err := l.Remote.Highest(r)
	if err != nil || which == tsLatestTiered {
		return highest, err
	}
	start, err := wholelog.LogStart(r)
	return max(highest+1, start), err
}

// oldStyle answers v0: segment starts, newest first.
func (l *ListOffsets) oldStyle(r *partition.Replica, ts int64, n int) ([]int64, error) {
	if n < 1 {
		return []int64{}, nil
	}
	switch ts {
	case tsEarliest:
		start, err := wholelog.LogStart(r)
		if err != nil {
			return nil, err
		}
		return []int64{start}, nil
	case tsLatest:
		ts = math.MaxInt64
	}
	return wholelog.OrLocal(l.Remote).OffsetsBefore(r, ts, n)
}
