package sharestore

import (
	"time"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
)

// Config holds the share.coordinator.* keys.
type Config struct {
	Partitions           int32         // state.topic.num.partitions
	PruneInterval        time.Duration // state.topic.prune.interval.ms
	UpdatesPerSnapshot   int           // snapshot.update.records.per.snapshot
	ColdSnapshotInterval time.Duration // cold.partition.snapshot.interval.ms
	LoadBuffer           int           // load.buffer.size
	WriteTimeout         time.Duration // write.timeout.ms
}

// WithSettings returns o with the configured settings.
func (o Options) WithSettings(s *config.Static) Options {
	o.Config = Config{
		Partitions:           s.Int("share.coordinator.state.topic.num.partitions"),
		PruneInterval:        s.Millis("share.coordinator.state.topic.prune.interval.ms"),
		UpdatesPerSnapshot:   int(s.Int("share.coordinator.snapshot.update.records.per.snapshot")),
		ColdSnapshotInterval: s.Millis("share.coordinator.cold.partition.snapshot.interval.ms"),
		LoadBuffer:           int(s.Int("share.coordinator.load.buffer.size")),
		WriteTimeout:         s.Millis("share.coordinator.write.timeout.ms"),
	}
	o.RetryFor, o.Compression = s.Millis("request.timeout.ms"), batch.None
	// A number that names no codec gets a warning when the file is loaded.
	if n := s.Int("share.coordinator.state.topic.compression.codec"); n >= 0 && n <= int32(batch.Zstd) {
		o.Compression = batch.Codec(n)
	}
	return o
}
