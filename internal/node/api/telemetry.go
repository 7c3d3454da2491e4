package api

import (
	"cmp"
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/api/clientmetrics"
)

// GetTelemetrySubscriptions tells a client which of its metrics to push (API key 71), version 0.
//
// ApiVersions lists it only when weir.telemetry.otlp.endpoint is set.
type GetTelemetrySubscriptions struct{ Receiver clientmetrics.Receiver }

// Key is GetTelemetrySubscriptions.
func (*GetTelemetrySubscriptions) Key() kmsg.Key { return kmsg.GetTelemetrySubscriptions }

// Handle returns what the subscriptions that match the client ask for.
func (h *GetTelemetrySubscriptions) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	res := responseTo[*kmsg.GetTelemetrySubscriptionsResponse](r)
	h.Receiver.Subscribe(ctx, telemetryClient(c, as[*kmsg.GetTelemetrySubscriptionsRequest](r).ClientInstanceID), res)
	return reply(res)
}

func (h *GetTelemetrySubscriptions) hidden() bool { return !exportsMetrics(h.Receiver) }

func (*GetTelemetrySubscriptions) rule() rule { return public() } // KIP-714 defines no ACL

// PushTelemetry takes a client's metrics (API key 72), version 0.
//
// ApiVersions lists it only when weir.telemetry.otlp.endpoint is set.
type PushTelemetry struct{ Receiver clientmetrics.Receiver }

// Key is PushTelemetry.
func (*PushTelemetry) Key() kmsg.Key { return kmsg.PushTelemetry }

// Handle queues the metrics, and does not wait for the collector.
func (h *PushTelemetry) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req, res := as[*kmsg.PushTelemetryRequest](r), responseTo[*kmsg.PushTelemetryResponse](r)
	if refusal := h.Receiver.Push(ctx, telemetryClient(c, req.ClientInstanceID), req); refusal != nil {
		res.ErrorCode = refusal.Code
	}
	return reply(res)
}

func (h *PushTelemetry) hidden() bool { return !exportsMetrics(h.Receiver) }

func (*PushTelemetry) rule() rule { return public() }

// hideable is a handler that ApiVersions may leave out, so that clients do not call it.
type hideable interface{ hidden() bool }

func exportsMetrics(r clientmetrics.Receiver) bool { return r != nil && r.Exports() }

func telemetryClient(c *Call, instance [16]byte) clientmetrics.Client {
	software := c.Conn.Software()
	client := clientmetrics.Client{
		Instance: instance, ID: c.ClientID(), Principal: c.Conn.Principal().String(),
		SoftwareName: cmp.Or(software.Name, "unknown"), SoftwareVersion: cmp.Or(software.Version, "unknown"),
	}
	if source, ok := c.Conn.RemoteAddr().(*net.TCPAddr); ok {
		client.Source = source.AddrPort()
	}
	return client
}
