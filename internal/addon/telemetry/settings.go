package telemetry

import "weir/internal/common/config"

// WithSettings returns o with the configured settings.
func (o Options) WithSettings(s *config.Static) Options {
	o.MaxBytes = int(s.Int("telemetry.max.bytes"))
	return o
}
