package restore

import (
	"fmt"
	"math"
	"slices"
	"time"

	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/registry"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

const (
	// maxCopiedEpoch leaves room for elections, whatever other software has written into its batches.
	maxCopiedEpoch = math.MaxInt32 / 2
	// appendBytes is small against any segment, because an append is never split between two.
	appendBytes = 256 << 10
	// addedPerBatch keeps a batch of the largest offset commits below 1 MiB.
	addedPerBatch = 15
)

// logWriter fills one replica as a follower would, so that storage builds its segments, indexes and producer state.
type logWriter struct {
	replica     *replica
	log         *storage.Log
	pointTime   time.Time
	producers   producer.Config
	leaderEpoch int32           // of the last batch
	schemas     *registry.State // only for the registry's partition
}

func openLogWriter(o storage.Options, settings *config.Effective, l *replica, pointTime time.Time) (*logWriter, error) {
	own, err := settings.Topic(l.topic.Configs)
	if err != nil {
		return nil, err
	}
	o.Config = new(*own)
	o.Config.FlushMessages = math.MaxInt64
	o.Topic = l.topic.Name
	o.TopicID = l.topic.id
	o.Partition = l.log.Partition
	o.Dir = l.path()
	o.Evidence.LogStart = l.log.Start
	w := &logWriter{replica: l, pointTime: pointTime, producers: o.Producer}
	if o.Topic == config.RegistryTopic && o.Partition == 0 {
		w.schemas = new(registry.State)
	}
	if w.log, err = storage.Open(o); err != nil {
		return nil, err
	}
	w.log.Start(o.Config, nil)
	return w, nil
}

func (w *logWriter) copyEntries(entries []byte) error {
	if w.schemas != nil {
		schemas, err := restoreplan.ApplySchemas(w.schemas, entries)
		if err != nil {
			return err
		}
		w.schemas = schemas
	}
	if w.log.LogEnd() == w.replica.log.Start {
		if err := w.lowerStart(entries); err != nil {
			return err
		}
	}
	for len(entries) > 0 {
		size, err := w.prepareAppend(entries)
		if err != nil {
			return err
		}
		if err := w.append(entries[:size]); err != nil {
			return err
		}
		entries = entries[size:]
	}
	// Without these, the state would hold every transaction and producer that the log has had.
	w.log.SetHighWatermark(w.log.LogEnd())
	w.log.Producers().Expire(w.pointTime, w.producers.ExpirationMs)
	return nil
}

// lowerStart makes room for a first entry that begins below the log's start. The checkpoint hides those records.
func (w *logWriter) lowerStart(entries []byte) error {
	first, _, err := batch.NextEntry(entries)
	if err != nil {
		return err
	}
	base, err := first.BaseOffset(new(batch.Buffers))
	if err != nil || base >= w.log.LogEnd() {
		return err
	}
	return w.log.RestartAt(base)
}

// prepareAppend returns the size of the first entries that fit into one segment. It raises leader epochs that are
// missing or that fall, because replication relies on their order.
func (w *logWriter) prepareAppend(entries []byte) (int, error) {
	size := 0
	end := w.log.LogEnd()
	for size < len(entries) {
		e, _, err := batch.NextEntry(entries[size:])
		if err != nil {
			return 0, err
		}
		if size > 0 && (size+e.Len() > appendBytes || e.LastOffset()-end > batch.MaxSpan) {
			break
		}
		if b, ok := e.Batch(); ok {
			w.leaderEpoch = min(max(w.leaderEpoch, b.LeaderEpoch()), maxCopiedEpoch)
			b.SetLeaderEpoch(w.leaderEpoch)
		}
		size += e.Len()
	}
	return size, nil
}

func (w *logWriter) append(entries []byte) error {
	_, err := w.log.Append(entries, storage.Append{LeaderEpoch: w.leaderEpoch, Origin: producer.OriginReplication})
	return err
}

// finish appends the restore's own records, and makes the log durable.
func (w *logWriter) finish() error {
	if want := w.replica.log.RestoredEnd(); w.log.LogEnd() != want {
		return fmt.Errorf("the log ends at offset %d instead of %d", w.log.LogEnd(), want)
	}
	added := w.replica.added
	if w.schemas != nil {
		added = skipSchemaIDs(w.schemas, w.pointTime.UnixMilli())
	}
	for some := range slices.Chunk(added, addedPerBatch) {
		o := batch.NewOptions()
		o.BaseOffset = w.log.LogEnd()
		o.LeaderEpoch = w.leaderEpoch
		builder := batch.NewBuilder(o)
		for _, r := range some {
			builder.Append(w.pointTime.UnixMilli(), r.key, r.value, nil)
		}
		if err := w.append(builder.Build()); err != nil {
			return err
		}
	}
	w.replica.end = w.log.LogEnd()
	return w.log.Close()
}
