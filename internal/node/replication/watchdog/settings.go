package watchdog

import (
	"time"

	"weir/internal/common/config"
)

// WithSettings returns o with the configured settings. Set Replicas before.
func (o Options) WithSettings(s *config.Static) Options {
	o.DiskTimeout = diskTimeout(s)
	o.DetectCuts = o.Replicas != nil && s.FastDetection("replica.lag.time.max.ms")
	o.MaxLag = s.Millis("replica.lag.time.max.ms")
	return o
}

func diskTimeout(s *config.Static) time.Duration {
	const key = "weir.disk.timeout.ms"
	if s.Automatic(key) && !s.FastDetection(key) {
		return 0
	}
	return s.Millis(key)
}
