package metrics

// Telemetry is the state of client telemetry. Kafka labels some of these by client instance; Weir sums them.
type Telemetry struct {
	Instances            int
	Throttled            int64
	UnknownSubscriptions int64
	Exported             int64
	Invalid              int64
	Forwarded            int64
	Overflowed           int64
	Failed               int64
	RejectedPoints       int64
	QueuedBytes          int64
}

const clientMetrics = "kafka_server_client_metrics_"

var telemetryTable = [...]desc{
	{clientMetrics + "instance_count", "Client instances that use telemetry.", noLabels},
	{clientMetrics + "throttle_count", "Telemetry requests that came before their interval had passed.", noLabels},
	{clientMetrics + "unknown_subscription_request_count", "Pushes with an outdated subscription id.", noLabels},
	{clientMetrics + "plugin_export_count", "Pushes accepted for forwarding.", noLabels},
	{clientMetrics + "plugin_error_count", "Pushes that could not be decompressed or parsed.", noLabels},
	{"weir_telemetry_forwarded_pushes_total", "Pushes that the collector accepted.", noLabels},
	{"weir_telemetry_dropped_pushes_total", "Pushes lost to a full queue, or to a collector that failed.", []string{"reason"}},
	{"weir_telemetry_rejected_points_total", "Data points that the collector rejected in requests that it accepted.", noLabels},
	{"weir_telemetry_queue_bytes", "Bytes of pushes that wait for the collector.", noLabels},
}

// RegisterTelemetry exports what f returns at each scrape.
func (r *Registry) RegisterTelemetry(f func() Telemetry) {
	r.show(telemetryTable[:], func(e emitter) {
		t := f()
		e.gauge(clientMetrics+"instance_count", int64(t.Instances))
		e.counter(clientMetrics+"throttle_count", t.Throttled)
		e.counter(clientMetrics+"unknown_subscription_request_count", t.UnknownSubscriptions)
		e.counter(clientMetrics+"plugin_export_count", t.Exported)
		e.counter(clientMetrics+"plugin_error_count", t.Invalid)
		e.counter("weir_telemetry_forwarded_pushes_total", t.Forwarded)
		e.counter("weir_telemetry_dropped_pushes_total", t.Overflowed, "queue_full")
		e.counter("weir_telemetry_dropped_pushes_total", t.Failed, "collector")
		e.counter("weir_telemetry_rejected_points_total", t.RejectedPoints)
		e.gauge("weir_telemetry_queue_bytes", t.QueuedBytes)
	})
}
