package bootstrap

import (
	"errors"
	"log/slog"
	"net/netip"
	"testing"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
)

func TestMemberWithoutAHostIsLocalOnlyIfAllOthersAre(t *testing.T) {
	source := func(to config.HostPort) (netip.Addr, error) {
		return netip.ParseAddr(map[string]string{"here": "127.0.0.1", "there": "10.0.0.7"}[to.Host])
	}
	for hosts, want := range map[[2]string]string{
		{"here", "here"}:       "localhost",
		{"here", "there"}:      "10.0.0.7",
		{"unknown", "there"}:   "10.0.0.7",
		{"here", "unknown"}:    "wait",
		{"unknown", "unknown"}: "wait",
	} {
		others := []config.Voter{{HostPort: config.HostPort{Host: hosts[0]}}, {HostPort: config.HostPort{Host: hosts[1]}}}
		got, err := chooseHost(others, source)
		if errors.As(err, new(temporary)) {
			got = "wait"
		}
		if got != want {
			t.Errorf("%v: %q, %v; want %q", hosts, got, err, want)
		}
	}
}

func TestOnlyAMissingHostIsCompleted(t *testing.T) {
	const lines = "dataDir=/d\nserver.1=127.0.0.1:2888:3888\n"
	for text, want := range map[string]string{
		"server.2=0.0.0.0:2889:3889": "localhost",
		"server.2=b:2889:3889":       "b",
		"server.2=0.0.0.0:2889:3889\nadvertised.listeners=QUORUM://public:2889": "public",
	} {
		e, _, err := LoadEnsemble(config.Host{}, "zk", []byte(lines+text), nil, func(string) (string, error) { return "2", nil })
		if err != nil {
			t.Fatal(err)
		}
		node, err := e.Static.Node()
		if err != nil {
			t.Fatal(err)
		}
		b := Bootstrap{Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler)}
		if err := b.completeAddress(t.Context(), e.Members, node); err != nil || node.ControllerAddresses[0].Host != want {
			t.Errorf("%q: %v, %v; want %s", text, node.ControllerAddresses, err, want)
		}
	}
}
