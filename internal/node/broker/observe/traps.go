package observe

import (
	"log/slog"
	"slices"

	"weir/internal/common/config"
)

// WarnOfSettings logs the valid settings of a node whose effect is easy to overlook.
func WarnOfSettings(s *config.Static, n *config.Node, logger *slog.Logger) {
	const off = "a setting has turned fast failover off"
	if !s.Bool(config.KeyFastDetection) {
		logger.Info(off, "setting", config.KeyFastDetection+"=false")
	} else {
		for _, k := range []struct {
			key     string
			applies bool
		}{{"broker.session.timeout.ms", true}, {"broker.heartbeat.interval.ms", n.Broker}, {"controller.quorum.fetch.timeout.ms", true}} {
			if value, set := s.Raw(k.key); set && k.applies {
				logger.Warn(off, "setting", k.key+"="+value, "hint", "remove it, and a silent node is replaced in about a second instead of after Kafka's timeouts")
			}
		}
	}
	inCluster := !n.Broker || !n.Controller || max(len(n.QuorumVoters), len(n.QuorumBootstrap)) > 1
	usesLogDirs := n.Broker && len(n.LogDirs) > 0 || slices.Contains(n.LogDirs, n.MetadataDir)
	if inCluster && !s.HasLogDir() && usesLogDirs {
		logger.Warn("log.dirs is not set, so the data is in /tmp", "hint", "many systems clean /tmp at a reboot")
	}
	if message, request := s.Int("message.max.bytes"), s.Int("socket.request.max.bytes"); n.Broker && message > request {
		logger.Warn("message.max.bytes is above socket.request.max.bytes", "message_max_bytes", message, "socket_request_max_bytes", request,
			"hint", "a larger request closes its connection; raise socket.request.max.bytes too")
	}
}
