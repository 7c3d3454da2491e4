package observe

import (
	"log/slog"

	"weir/internal/config"
)

// ClientNamesKey is the setting that allows users and client ids in the labels of metrics.
const ClientNamesKey = "weir.metrics.client.names.enable"

// WarnOfUnusedSettings logs the settings of metrics on a node that serves none.
func WarnOfUnusedSettings(s *config.Static, logger *slog.Logger) {
	for _, key := range []string{ClientNamesKey, "weir.metrics.offsets.limit", "weir.metrics.pprof.enable"} {
		if _, set := s.Raw(key); set {
			logger.Warn("this setting has no effect without weir.metrics.listener", "key", key)
		}
	}
}
