// Package telemetry is the broker's side of client telemetry (KIP-714): it tells clients which metrics to push and how
// often, and passes what they push to an Exporter. It has no goroutine or timer.
//
//	service.go        the two requests
//	subscriptions.go  CLIENT_METRICS configs, and what they ask of a client
//	instances.go      the bounded cache of client instances, and their throttling
//	otlp/             the Exporter for OTLP over HTTP
package telemetry
