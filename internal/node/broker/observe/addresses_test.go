package observe

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"weir/internal/node/metadata/image"
)

func TestAddressConflictsAreLoggedOnce(t *testing.T) {
	broker := func(id int32, listener string, port uint16) *image.Broker {
		return &image.Broker{ID: id, Endpoints: []image.Endpoint{{Name: listener, Host: "localhost", Port: port}}}
	}
	brokers := []*image.Broker{broker(1, "A", 1), broker(2, "A", 2), broker(3, "A", 1), broker(4, "B", 4), broker(5, "A", 1)}
	brokers[4].Fenced = true // a replacement may take the address of a dead broker
	var log strings.Builder
	a := AddressReporter{Logger: slog.New(slog.NewTextHandler(&log, nil)), InterBroker: "A"}
	a.Report(brokers[0], slices.Values(brokers))
	a.Report(brokers[0], slices.Values(brokers))
	lines := slices.Collect(strings.Lines(log.String()))
	if len(lines) != 2 || !strings.Contains(lines[0], "broker 3 advertises the same address as this broker, A://localhost:1") ||
		!strings.Contains(lines[1], "broker 4 does not advertise the inter-broker listener A") {
		t.Error(log.String())
	}
}

func TestLocalAddressAmongRoutableOnesIsReported(t *testing.T) {
	broker := func(id int32, host string) *image.Broker {
		return &image.Broker{ID: id, Endpoints: []image.Endpoint{{Name: "A", Host: host, Port: uint16(id)}}}
	}
	a := AddressReporter{InterBroker: "A"}
	for hosts, want := range map[[2]string]bool{
		{"a", "localhost"}: true, {"a", "127.0.1.1"}: true, {"a", "::"}: true, {"a", "b"}: false, {"127.0.0.1", "localhost"}: false,
	} {
		if got := a.findConflict(broker(1, hosts[0]), broker(2, hosts[1])); strings.Contains(got, "only on its own machine") != want {
			t.Errorf("%v: %q", hosts, got)
		}
	}
}
