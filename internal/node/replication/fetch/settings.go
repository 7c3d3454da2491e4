package fetch

import (
	"time"

	"weir/internal/common/config"
)

// Settings are how followers fetch.
type Settings struct {
	Fetchers     int           // num.replica.fetchers: connections to each leader
	MaxWait      time.Duration // replica.fetch.wait.max.ms
	MinBytes     int32         // replica.fetch.min.bytes
	MaxBytes     int32         // replica.fetch.response.max.bytes
	PartitionMax int32         // replica.fetch.max.bytes
	Backoff      time.Duration // replica.fetch.backoff.ms: the longest pause after a failure
	Timeout      time.Duration // replica.socket.timeout.ms

	// A limit that is not configured grows on a long link, and beside slow syncs.
	MaxBytesGrows, PartitionMaxGrows bool
	// ServesConsumers says that leaders may send consumers to followers (replica.selector.class).
	ServesConsumers bool
}

// ReadSettings returns the settings that cannot change while the broker runs.
func ReadSettings(s *config.Static) Settings {
	servesConsumers, _ := s.SelectsNearReplicas() // the handlers refuse an unknown class at the start
	return Settings{
		Fetchers:          int(s.Int("num.replica.fetchers")),
		MaxWait:           s.Millis("replica.fetch.wait.max.ms"),
		MinBytes:          s.Int("replica.fetch.min.bytes"),
		MaxBytes:          s.Int("replica.fetch.response.max.bytes"),
		PartitionMax:      s.Int("replica.fetch.max.bytes"),
		Backoff:           s.Millis("replica.fetch.backoff.ms"),
		Timeout:           s.Millis("replica.socket.timeout.ms"),
		MaxBytesGrows:     s.Automatic("replica.fetch.response.max.bytes"),
		PartitionMaxGrows: s.Automatic("replica.fetch.max.bytes"),
		ServesConsumers:   servesConsumers,
	}
}
