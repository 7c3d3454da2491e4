package registryport

import (
	"sync/atomic"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/service"
	"weir/internal/node/metrics"
)

// Health combines the state of the port with that of the registry behind it.
func (p *Port) Health(s service.Status) registry.Health {
	if _, err := p.security(); err != nil {
		s.Problem = err.Error()
	}
	return registry.Health{Problem: s.Problem, Unreadable: s.Unreadable}
}

// RegisterMetrics adds the metrics of the port and of the registry behind it.
func (p *Port) RegisterMetrics(r *metrics.Registry, status func() service.Status) {
	counter := func(name, help string, n *atomic.Int64) {
		r.Counter(name, help, func() float64 { return float64(n.Load()) })
	}
	counter("weir_registry_requests_total", "Requests to the schema registry, including those from other brokers.", &p.requests)
	counter("weir_registry_refused_requests_total", "Responses of the schema registry with a 4xx status.", &p.refused)
	counter("weir_registry_failed_requests_total", "Responses of the schema registry with a 5xx status.", &p.failed)
	counter("weir_registry_failed_logins_total", "Failed checks of credentials at the schema registry.",
		&p.logins.Failures)
	r.Gauge("weir_registry_subjects", "Subjects in the schema registry.", func() float64 { return float64(status().Subjects) })
	r.Gauge("weir_registry_schemas", "Schemas in the schema registry.", func() float64 { return float64(status().Schemas) })
	r.Gauge("weir_registry_offset", "The next offset of _schemas that this broker reads.", func() float64 { return float64(status().Offset) })
	r.Gauge("weir_registry_unreadable_records", "Records of _schemas that were skipped.", func() float64 { return float64(status().Unreadable) })
	r.Gauge("weir_registry_healthy", "1 while the schema registry is loaded and reports no problem to the doctor, else 0.", func() float64 {
		if s := status(); s.Loaded && p.Health(s).Problem == "" {
			return 1
		}
		return 0
	})
}
