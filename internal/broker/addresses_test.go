package broker

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"weir/internal/metadata/image"
)

func TestAddressConflictsAreLoggedOnce(t *testing.T) {
	broker := func(id int32, listener string, port uint16) *image.Broker {
		return &image.Broker{ID: id, Endpoints: []image.Endpoint{{Name: listener, Host: "localhost", Port: port}}}
	}
	brokers := []*image.Broker{broker(1, "A", 1), broker(2, "A", 2), broker(3, "A", 1), broker(4, "B", 4), broker(5, "A", 1)}
	brokers[4].Fenced = true // a replacement may take the address of a dead broker
	var log strings.Builder
	a := addressReporter{logger: slog.New(slog.NewTextHandler(&log, nil)), interBroker: "A"}
	a.report(brokers[0], slices.Values(brokers))
	a.report(brokers[0], slices.Values(brokers))
	lines := slices.Collect(strings.Lines(log.String()))
	if len(lines) != 2 || !strings.Contains(lines[0], "broker 3 advertises the same address as this broker, A://localhost:1") ||
		!strings.Contains(lines[1], "broker 4 does not advertise the inter-broker listener A") {
		t.Error(log.String())
	}
}
