package traffic

import "testing"

func TestMonitoringLeavesTopicsUnused(t *testing.T) {
	for id, want := range map[string]bool{
		"weir-console": true, "weir-backup": true, "weir-backup-verify": true, "weir-doctor": true,
		"weir-cluster-health": true, "weir-group-list": true, "weir-produce": true,
		"weir-consume": false, "weir-console-consumer": false, "weir-mirror": false, "backup": false,
	} {
		if got := IsPassiveTool(id); got != want {
			t.Errorf("%s: got %v, want %v", id, got, want)
		}
	}
}
