package replication

import (
	"weir/internal/common/config"
	"weir/internal/node/replication/fetch"
)

// WithSettings returns o with the configured settings. The Manager reads those that may change while it runs by itself.
func (o Options) WithSettings(s *config.Static) Options {
	o.Static, o.Fetch, o.MaxLag = s, fetch.ReadSettings(s), s.Millis("replica.lag.time.max.ms")
	o.Intervals = Intervals{
		InitialDelay: s.Millis("log.initial.task.delay.ms"), Retention: s.Millis("log.retention.check.interval.ms"),
		HighWatermarks: s.Millis("replica.high.watermark.checkpoint.interval.ms"),
		RecoveryPoints: s.Millis("log.flush.offset.checkpoint.interval.ms"),
		LogStarts:      s.Millis("log.flush.start.offset.checkpoint.interval.ms"),
		Producers:      s.Millis("producer.id.expiration.check.interval.ms"),
	}
	return o
}
