package broker

import (
	"context"

	"weir/internal/common/base/loggers"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/cleaner"
)

// openCleaner makes the log cleaner. It cleans the logs of replicas: their topics' configurations are known.
func (b *Broker) openCleaner() {
	b.cleaner = cleaner.New(adjust(b, cleaner.Options{
		Clock: b.clock, Logger: b.log(loggers.Storage), Checkpoints: b.dirs, Batches: b.buffers, Paused: b.replicas.Moving,
		DeletionTime: b.deletionTime, StampTime: b.stampTime, Stalled: b.replicas.Stalled, Hung: b.replicas.Hung,
		Config: func() cleaner.Config { return cleaner.ConfigOf(b.replicas.Effective(), b.o.Cores) },
		Each: func(visit func(checkpoint.TopicPartition, *storage.Log)) {
			b.replicas.Each(func(r *partition.Replica) {
				visit(checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()}, r.Log())
			})
		},
		Failed: func(_ checkpoint.TopicPartition, _ *storage.Log, err error) { b.dirs.Report(err) },
	}))
}

// runCleaner compacts logs until ctx ends.
func (b *Broker) runCleaner(ctx context.Context) error {
	if !cleaner.Enabled(b.o.Static) {
		b.logger.Warn("log.cleaner.enable is false: compacted topics are not compacted and only grow")
		return nil
	}
	return b.cleaner.Run(ctx)
}
