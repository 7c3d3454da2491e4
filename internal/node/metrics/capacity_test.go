package metrics

import (
	"strings"
	"testing"

	"weir/internal/node/measure/capacity"
)

func TestCapacityIsExportedEvenWhileADiskIsHung(t *testing.T) {
	for _, isHung := range []bool{false, true} {
		r := New()
		r.RegisterHandover(func() Handover { return Handover{Disks: map[string]DiskFaults{"/level": {Hung: isHung}}} })
		r.RegisterCapacity(func() capacity.Report {
			return capacity.Report{Dirs: []capacity.Dir{
				{Path: "/level", Total: 1000, Free: 600},
				{Path: "/filling", Total: 1000, Free: 300, Forecast: capacity.Forecast{FullInMs: 400}},
				{Path: "/unknown"},
			}}
		})
		text := scrapeText(r.choose())
		for line, want := range map[string]bool{
			`weir_disk_size_bytes{dir="/level"} 1000`:     true,
			`weir_disk_free_bytes{dir="/level"} 600`:      true,
			`weir_disk_full_in_seconds{dir="/filling"} 1`: true,
			`weir_disk_full_in_seconds{dir="/level"}`:     false,
			`/unknown`: false,
		} {
			if strings.Contains(text, line) != want {
				t.Errorf("hung: %t; %s should be there: %t", isHung, line, want)
			}
		}
	}
}
