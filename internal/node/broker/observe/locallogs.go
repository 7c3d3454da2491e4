package observe

import (
	"cmp"
	"context"

	"weir/internal/addon/lag"
	"weir/internal/addon/lag/probe"
	"weir/internal/common/protocol/aborted"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
)

// localLogs is a probe.Source for this broker's replicas. It never reads remote storage.
type localLogs struct {
	replicas Replicas
	buffers  *batch.Pool
}

func (l localLogs) DescribeLogs(
	_ context.Context, partitions map[probe.Partition]probe.Policy,
) (map[probe.Partition]probe.Log, error) {
	logs := map[probe.Partition]probe.Log{}
	var failure error
	for p := range partitions {
		r, err := l.replicas.Replica(p.TopicID, p.Index)
		if err != nil {
			failure = err
			continue
		}
		log := r.Log()
		logs[p] = probe.Log{Start: log.LogStart(), LocalStart: log.LocalStart(), LocalBytes: log.Size()}
	}
	return logs, failure
}

func (l localLogs) ReadBatches(ctx context.Context, reads []probe.Read) (map[probe.Partition]lag.Batches, error) {
	batches := map[probe.Partition]lag.Batches{}
	var failure error
	for _, q := range reads {
		if ctx.Err() != nil {
			break
		}
		data, err := l.read(q, len(batches) == 0)
		if err != nil {
			failure = &probe.ReadError{Partition: q.Partition, Err: err}
			continue
		}
		batches[q.Partition] = data
	}
	return batches, cmp.Or(ctx.Err(), failure)
}

// read copies a large batch only if it is the first of a round, and its header is not enough.
func (l localLogs) read(q probe.Read, isFirst bool) (lag.Batches, error) {
	r, err := l.replicas.Replica(q.TopicID, q.Index)
	if err != nil {
		return lag.Batches{}, err
	}
	read := lag.Batches{IsUnstable: q.Offset >= r.Log().Offsets().LastStable}
	isolation := partition.ReadCommitted
	if read.IsUnstable {
		isolation = partition.ReadLogEnd // a follower learns the high watermark late
	}
	got, err := r.Read(partition.ReadRequest{
		Offset: q.Offset, MaxBytes: int(q.MaxBytes), MinOne: true, AnyReplica: true, Isolation: isolation,
		CurrentLeaderEpoch: q.LeaderEpoch, LastFetchedEpoch: partition.None,
	})
	defer got.Release()
	if err != nil || len(got.Regions) == 0 {
		return lag.Batches{}, err
	}
	for _, t := range got.Aborted {
		read.Aborted = append(read.Aborted, aborted.Txn{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset})
	}
	head := got.Regions[0]
	head.N = min(head.N, int64(q.MaxBytes))
	read.Data, err = head.AppendTo(nil)
	if err == nil && isFirst && lag.FindRecord(read, q.Offset, l.buffers) == (lag.Record{Offset: q.Offset}) {
		read.Data, err = got.Regions[0].AppendTo(read.Data[:0])
	}
	return read, err
}
