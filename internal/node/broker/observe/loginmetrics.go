package observe

import (
	"sync/atomic"

	"weir/internal/node/metrics"
	"weir/internal/node/network"
)

func (node *Node) registerLoginMetrics(r *metrics.Registry) {
	sum := func(of func(network.Service) int64) func() float64 {
		return func() (total float64) {
			for _, s := range node.Servers {
				total += float64(of(s))
			}
			return total
		}
	}
	count := func(name, help string, field func(*network.Stats) *atomic.Int64) {
		r.Counter(name, help, sum(func(s network.Service) int64 { return field(s.Stats()).Load() }))
	}
	const kafka = "kafka_server_socket_server_metrics_"
	count(kafka+"successful_authentication_total", "Connections that completed TLS and SASL.",
		func(s *network.Stats) *atomic.Int64 { return &s.Authenticated })
	count(kafka+"failed_authentication_total", "Failed TLS or SASL handshakes.",
		func(s *network.Stats) *atomic.Int64 { return &s.FailedAuthentications })
	count(kafka+"successful_reauthentication_total", "Renewed SASL sessions.",
		func(s *network.Stats) *atomic.Int64 { return &s.Reauthenticated })
	count(kafka+"failed_reauthentication_total", "Failed renewals of SASL sessions.",
		func(s *network.Stats) *atomic.Int64 { return &s.FailedReauthentications })
	count(kafka+"expired_connections_killed_count", "Connections closed for a request after the end of their SASL session.",
		func(s *network.Stats) *atomic.Int64 { return &s.ExpiredSessions })
	count("weir_network_logins_dropped_total", "Unfinished logins closed for taking too long, or to make room.",
		func(s *network.Stats) *atomic.Int64 { return &s.LoginsDropped })
	count("weir_network_rate_refused_total", "Connections closed for the connection_creation_rate quota of their address.",
		func(s *network.Stats) *atomic.Int64 { return &s.RefusedRate })
	r.Gauge("weir_network_logins_pending", "Connections that have not finished TLS or SASL.",
		sum(func(s network.Service) int64 { return int64(s.HalfOpen()) }))
}
