package metalog

import (
	"weir/internal/common/config"
	"weir/internal/node/metadata/kraft"
)

// WithSettings returns o with the configured timeouts and limits.
func (o Options) WithSettings(s *config.Static) Options {
	o.Timeouts, o.Limits = timeouts(s), metadataLimits(s)
	return o
}

func timeouts(s *config.Static) kraft.Timeouts {
	return kraft.Timeouts{
		ElectionMs: s.Long("controller.quorum.election.timeout.ms"), FetchMs: s.Long("controller.quorum.fetch.timeout.ms"),
		RetryMs: s.Long("controller.quorum.retry.backoff.ms"),
		// An idle leader must respond several times within the fetch timeout.
		MaxWaitMs: min(500, max(1, s.Long("controller.quorum.fetch.timeout.ms")/4)),
		MaxFetch:  s.Int("controller.quorum.fetch.max.bytes"), BackoffMaxMs: s.Long("controller.quorum.election.backoff.max.ms"),
	}
}

func metadataLimits(s *config.Static) Limits {
	segment := s.Int("metadata.log.segment.bytes")
	if !s.Null("internal.metadata.log.segment.bytes") {
		segment = s.Int("internal.metadata.log.segment.bytes")
	}
	return Limits{
		SegmentBytes: segment, SegmentMs: s.Long("metadata.log.segment.ms"),
		RetentionBytes: s.Long("metadata.max.retention.bytes"), RetentionMs: s.Long("metadata.max.retention.ms"),
		MaxBatchBytes: s.Int("internal.metadata.max.batch.size.in.bytes"),
		DeleteDelayMs: s.Millis("internal.metadata.delete.delay.millis").Milliseconds(),
	}
}
