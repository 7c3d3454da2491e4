package liveness

import (
	"weir/internal/common/config"
	"weir/internal/node/metadata/detector"
)

// WithSettings returns o with the kinds of early detection that the configuration allows. Set Heartbeat before.
func (o MonitorOptions) WithSettings(s *config.Static, n *config.Node) MonitorOptions {
	o.NodeID, o.Timing = n.NodeID, detector.DefaultTiming()
	o.FenceBrokers = n.Controller && s.FastDetection("broker.session.timeout.ms")
	o.DeposeLeader = s.FastDetection("controller.quorum.fetch.timeout.ms")
	if !n.Broker || !s.FastDetection("broker.heartbeat.interval.ms") || !s.FastDetection("broker.session.timeout.ms") {
		o.Heartbeat = nil
	}
	return o
}
