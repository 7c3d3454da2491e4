package config

import (
	"testing"
	"time"
)

func TestAddressWait(t *testing.T) {
	const broker = "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=2@c:9093\nadvertised.listeners=PLAINTEXT://"
	for _, c := range []struct {
		kubernetes bool
		rest       string
		want       time.Duration
	}{
		{true, "weir-1.weir:9092", podAddressWait},
		{true, "weir-1.weir:9092\nweir.address.change.wait.ms=0", 0},
		{true, "127.0.0.1:9092", 0},
		{true, "localhost:9092", 0},
		{false, "weir-1.weir:9092", 0},
		{false, "weir-1.weir:9092\nweir.address.change.wait.ms=1000", time.Second},
	} {
		host := Host{LookupEnv: func(name string) (string, bool) { return "", c.kubernetes && name == "KUBERNETES_SERVICE_HOST" }}
		s, _, err := host.Load("f", []byte(broker+c.rest), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.AddressWait(); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
