package observe

import (
	"weir/internal/config"
	"weir/internal/metrics"
	"weir/internal/traffic/meter"
)

const clientNamesKey = "weir.metrics.client.names.enable"

// Clients registers the metrics of the clients' load.
func Clients(r *metrics.Registry, recorder *meter.Recorder, s *config.Static) {
	r.RegisterTraffic(recorder.Report, s.Bool(clientNamesKey))
}
