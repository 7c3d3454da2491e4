package helmhook

import (
	"strings"
	"testing"
)

func TestStopRisksOfFlawedAndDrainedPods(t *testing.T) {
	const (
		drained    = "weir_broker_drained{id=\"2\"} 1"
		damaged    = "weir_log_damaged_segments 2"
		incomplete = "weir_log_incomplete_replicas 1"
	)
	full, withoutOne := isr{replicas: 3, size: 3}, isr{replicas: 3, size: 2, atMin: true}
	for name, test := range map[string]struct {
		metrics  [3]string
		state    isr
		stopping int
		want     string // empty if the pod may stop
	}{
		"the drained pod":          {[3]string{2: drained}, withoutOne, 2, ""},
		"beside a drained pod":     {[3]string{2: drained}, withoutOne, 1, "weir drain 2 --undo"},
		"a drained pod in the ISR": {[3]string{2: drained}, full, 1, ""},
		"the last complete copy":   {[3]string{incomplete, incomplete}, full, 2, "would lose the oldest records"},
		"another complete copy":    {[3]string{incomplete}, full, 2, ""},
		"the last readable copy":   {[3]string{damaged, damaged}, full, 2, "would have unreadable records"},
		"another readable copy":    {[3]string{damaged}, full, 2, ""},
		"all copies are damaged":   {[3]string{damaged, damaged, damaged}, full, 2, ""},
	} {
		c := newCluster("old:up old:up old:up")
		for id, text := range test.metrics {
			n, err := parseMetrics(text)
			if err != nil {
				t.Fatal(err)
			}
			n.inSync, n.hasLeader = true, true
			c.pods[id].node = n
		}
		got := c.with("a", test.state, 0, 1, 2).stopRisks(c.pods[test.stopping])
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
