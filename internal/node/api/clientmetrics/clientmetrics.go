// Package clientmetrics declares what receives the metrics that clients push (KIP-714). The handlers of package api use
// the interface, and the add-on for telemetry implements it.
package clientmetrics

import (
	"context"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
)

// Receiver is safe for concurrent use.
type Receiver interface {
	// Subscribe fills in which metrics a client is to push, and how often.
	Subscribe(context.Context, Client, *kmsg.GetTelemetrySubscriptionsResponse)
	// Push returns nil if it accepts the metrics. It does not wait for their export.
	Push(context.Context, Client, *kmsg.PushTelemetryRequest) *kerr.Error
	// Exports reports whether pushed metrics go anywhere.
	Exports() bool
}

// Client identifies the sender of a request.
type Client struct {
	Instance        uuid.UUID
	ID              string
	SoftwareName    string
	SoftwareVersion string
	Source          netip.AddrPort
	Principal       string
}
