package replication

import "weir/internal/config"

// WithSettings returns o with the configured settings. The Manager reads those that may change while it runs by itself.
func (o Options) WithSettings(s *config.Static) Options {
	o.Static, o.Fetch, o.MaxLag = s, fetchSettings(s), s.Millis("replica.lag.time.max.ms")
	o.Intervals = Intervals{
		InitialDelay: s.Millis("log.initial.task.delay.ms"), Retention: s.Millis("log.retention.check.interval.ms"),
		HighWatermarks: s.Millis("replica.high.watermark.checkpoint.interval.ms"),
		RecoveryPoints: s.Millis("log.flush.offset.checkpoint.interval.ms"),
		LogStarts:      s.Millis("log.flush.start.offset.checkpoint.interval.ms"),
		Producers:      s.Millis("producer.id.expiration.check.interval.ms"),
	}
	return o
}

// fetchSettings are those of followers.
func fetchSettings(s *config.Static) FetchSettings {
	servesConsumers, _ := s.SelectsNearReplicas() // the handlers refuse an unknown class at the start
	return FetchSettings{
		MaxBytesGrows: s.Automatic("replica.fetch.response.max.bytes"), PartitionMaxGrows: s.Automatic("replica.fetch.max.bytes"),
		Fetchers: int(s.Int("num.replica.fetchers")), MaxWait: s.Millis("replica.fetch.wait.max.ms"),
		MinBytes: s.Int("replica.fetch.min.bytes"), MaxBytes: s.Int("replica.fetch.response.max.bytes"), PartitionMax: s.Int("replica.fetch.max.bytes"),
		Backoff: s.Millis("replica.fetch.backoff.ms"), Timeout: s.Millis("replica.socket.timeout.ms"),
		ServesConsumers: servesConsumers,
	}
}
