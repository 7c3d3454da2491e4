package plan

import (
	"strings"
	"testing"

	"weir/internal/ops/cli"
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
		{"rate and retention", Load{Rate: 50e6, Retention: 7 * 86400, Capacity: 4 * tb, Replicas: 3}, 23,
			"50 MB/s × 7 d = 30.2 TB"},
		{"growth and headroom", Load{Data: 10 * tb, Capacity: 4 * tb, Replicas: 3, Growth: 0.5, Headroom: 0.25}, 15, "4 TB with 25 % kept free = 3 TB"},
		{"failures", Load{Data: 10 * tb, Capacity: 2 * tb, Replicas: 2, Failures: 1}, 11, "10 + 1"},
		{"no fewer than replicas", Load{Data: 1e9, Capacity: tb, Replicas: 3}, 3, "on 3 brokers"},
		{"tiered", Load{Rate: 50e6, Retention: 7 * 86400, Local: 2 * 86400, Capacity: 4 * tb, Replicas: 3}, 7,
			"30.2 TB × 2 d / 7 d = 8.6 TB"},
		{"uploads", Load{Rate: 1e9, Retention: 60, Local: 6, Capacity: tb, Replicas: 3, Consumers: 2, Network: 1e9}, 5, "out 5 GB/s"},
		{"network", Load{Rate: 1e9, Retention: 60, Capacity: tb, Replicas: 3, Consumers: 2, Network: 1.25e9}, 4,
			"in 3 GB/s, out 4 GB/s / 1.2 GB/s = 4 brokers"},
	} {
		t.Run(x.name, func(t *testing.T) {
			var b strings.Builder
			if got := x.Brokers(&b); got != x.want || !strings.Contains(b.String(), x.shown) {
				t.Errorf("%d brokers, want %d, with %q:\n%s", got, x.want, x.shown, &b)
			}
		})
	}
}

func TestPrintNamesTheRemoteSize(t *testing.T) {
	for format, want := range map[cli.Format]string{"": "remote storage: 10 TB", "json": `"remoteBytes": 10000000000000`} {
		var b strings.Builder
		err := Load{Data: 1e13, Retention: 100, Local: 1, Capacity: 1e12, Replicas: 3}.Print(&cli.Env{Stdout: &b, Stderr: &b}, format)
		if err != nil || !strings.Contains(b.String(), want) || strings.Contains(b.String(), "ignored") || strings.Contains(b.String(), "full") {
			t.Errorf("%v\n%s", err, &b)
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
