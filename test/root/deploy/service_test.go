package deploy

import (
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"
)

func TestService(t *testing.T) {
	t.Parallel()
	f := newFiles(t)
	f.addDist(t)
	f.addLastRelease(t)
	r := newRig(t, f, "service.sh")
	r.runCases(t, "upgrade", "install_and_purge", "signals", "unformatted", "formatted_by_root",
		"directory_of_root", "added_disk", "key_store_in_home", "data_in_home")
	t.Run("reboot", func(t *testing.T) {
		r.call(t, "start_over; before_reboot")
		r.PowerOff(t)
		r.call(t, "after_reboot")
	})
	t.Run("power_cut", func(t *testing.T) {
		r.call(t, "start_over; before_power_cut")
		acknowledged := cutPowerUnderWrites(t, r)
		r.call(t, "after_power_cut")
		checkStoredOnce(t, acknowledged, strings.Fields(r.Run(t, "weir consume numbers")))
	})
}

func TestFirstCluster(t *testing.T) {
	t.Parallel()
	f := newFiles(t)
	f.addDist(t)
	newRig(t, f, "cluster.sh").runCases(t, "first_cluster")
}

// cutPowerUnderWrites returns the values whose acknowledgements left the guest before the cut.
func cutPowerUnderWrites(t *testing.T, r rig) []string {
	t.Helper()
	const cutAfter = 2000
	events := json.NewDecoder(r.Start(t, "weir verifiable-producer --topic numbers --throughput 500"))
	var acknowledged []string
	for {
		var event struct{ Name, Value string }
		err := events.Decode(&event)
		ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if ended && len(acknowledged) >= cutAfter {
			return acknowledged
		}
		if err != nil {
			t.Fatalf("after %d acknowledgements: %v", len(acknowledged), err)
		}
		if event.Name == "producer_send_success" {
			acknowledged = append(acknowledged, event.Value)
		}
		if len(acknowledged) == cutAfter {
			r.CutPower(t)
		}
	}
}

func checkStoredOnce(t *testing.T, acknowledged, stored []string) {
	t.Helper()
	found := map[string]bool{}
	for _, value := range stored {
		if _, err := strconv.Atoi(value); err != nil || found[value] {
			t.Fatalf("the record %q is damaged or repeated", value)
		}
		found[value] = true
	}
	for _, value := range acknowledged {
		if !found[value] {
			t.Fatalf("the acknowledged record %s is lost", value)
		}
	}
	t.Logf("%d records acknowledged, %d stored", len(acknowledged), len(stored))
}
