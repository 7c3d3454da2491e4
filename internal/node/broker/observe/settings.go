package observe

import (
	"log/slog"

	"weir/internal/common/config"
)

const (
	clientNamesKey  = "weir.metrics.client.names.enable"
	listenerNameKey = "weir.metrics.security.listener.name"
)

// ShowsClientNames reports whether users and client ids may appear in the labels of metrics.
func ShowsClientNames(s *config.Static) bool { return s.Bool(clientNamesKey) }

// AdmitsAnybody reports whether the operator has opened all metrics, whatever the listeners require.
func AdmitsAnybody(s *config.Static) bool { return s.Bool(config.KeyMetricsAnonymous) }

// WarnOfUnusedSettings logs the settings of metrics on a node that serves none.
func WarnOfUnusedSettings(s *config.Static, logger *slog.Logger) {
	for _, key := range []string{
		clientNamesKey, listenerNameKey, config.KeyMetricsAnonymous,
		"weir.metrics.offsets.limit", "weir.metrics.pprof.enable",
	} {
		if _, set := s.Raw(key); set {
			logger.Warn("this setting has no effect without weir.metrics.listener", "key", key)
		}
	}
}
