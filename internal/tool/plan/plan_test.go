package plan

import (
	"strings"
	"testing"

	"weir/internal/tool/cli"
)

func TestBrokers(t *testing.T) {
	const tb = 1e12
	for _, x := range []struct {
		name string
		Load
		want  int
		shown string
	}{
		{"promise E3", Load{Data: 10 * tb, Capacity: 2 * tb, Replicas: 2}, 10, "20 TB / 2 TB = 10 brokers"},
		{"rate and retention", Load{Rate: 50e6, Retention: 7 * 86400, Capacity: 4 * tb, Replicas: 3}, 23, "50 MB/s × 7 days = 30.24 TB"},
		{"growth and headroom", Load{Data: 10 * tb, Capacity: 4 * tb, Replicas: 3, Growth: 0.5, Headroom: 0.25}, 15, "4 TB with 25 % kept free = 3 TB"},
		{"failures", Load{Data: 10 * tb, Capacity: 2 * tb, Replicas: 2, Failures: 1}, 11, "10 + 1"},
		{"no fewer than replicas", Load{Data: 1e9, Capacity: tb, Replicas: 3}, 3, "on 3 brokers"},
		{"network", Load{Rate: 1e9, Retention: 60, Capacity: tb, Replicas: 3, Consumers: 2, Network: 1.25e9}, 4, "in 3 GB/s, out 4 GB/s / 1.25 GB/s = 4 brokers"},
	} {
		t.Run(x.name, func(t *testing.T) {
			var b strings.Builder
			if got := x.Brokers(&b); got != x.want || !strings.Contains(b.String(), x.shown) {
				t.Errorf("%d brokers, want %d, with %q:\n%s", got, x.want, x.shown, &b)
			}
		})
	}
}

func TestAmounts(t *testing.T) {
	for text, want := range map[string]float64{"10TB": 1e13, "1.5 GiB": 1.5 * (1 << 30), "50MB/s": 5e7, "7B": 7, "1Gb/s": -1, "1Gbit/s": 125e6, "10Gbps": 1.25e9, "10": -1, "TB": -1, "-1TB": -1, "NaNTB": -1, "1e99TB": -1} {
		var b Bytes
		if err := b.Set(text); (err != nil) != (want < 0) || err == nil && float64(b) != want {
			t.Errorf("%q: %v, %v; want %v", text, float64(b), err, want)
		}
	}
	for text, want := range map[string]float64{"7d": 604800, "90m": 5400, "week": -1, "-1h": -1} {
		var s Span
		if err := s.Set(text); (err != nil) != (want < 0) || err == nil && float64(s) != want {
			t.Errorf("%q: %v, %v; want %v", text, float64(s), err, want)
		}
	}
}

func TestPart(t *testing.T) {
	for text, want := range map[string]Part{"150%": 1.5, "0.25": 0.25, "50": -1, "NaN": -1, "Inf%": -1} {
		var p Part
		if err := p.Set(text); (err != nil) != (want < 0) || err == nil && p != want {
			t.Errorf("%q: %v, %v; want %v", text, p, err, want)
		}
	}
}

func TestPrint(t *testing.T) {
	for format, want := range map[cli.Format]string{"": "3 in each broker, 9 in all", "json": `"disks": 9`} {
		var b strings.Builder
		err := Load{Data: 1e9, Capacity: 5e12, DiskSize: 2e12, Replicas: 3}.Print(&cli.Env{Stdout: &b, Stderr: &b}, format)
		if err != nil || !strings.Contains(b.String(), want) || strings.Contains(b.String(), "full") {
			t.Errorf("%v\n%s", err, &b)
		}
	}
}
