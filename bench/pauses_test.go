package bench

import (
	"strings"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

func TestPausesShowOnlyWhatWasMeasured(t *testing.T) {
	var p pauseResults
	p.faults.Figures.Kafka = "9.8.7"
	p.faults.Figures.Series = []clientlib.Series{
		{Name: "a", System: testnode.Ours, Seconds: []float64{3, 1, 2}, CutoffSeconds: 20},
		{Name: "b", System: testnode.Ours, Seconds: []float64{1}},
		{Name: "a", System: testnode.Apache, Seconds: []float64{27, 11}, CutoffSeconds: 20},
	}
	page := p.render()
	for _, want := range []string{
		"| fault | Weir | Apache Kafka 9.8.7 |",
		"| a | 2.00 / 3.00 (3) | over 15 / over 20 (2) |",
		"| b | 1.00 / 1.00 (1) | not measured |\n\n",
		"Not measured (´make bench-limits´)",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is not in\n%s", want, page)
		}
	}
}

func TestHeadlinePausesNeedBothSystems(t *testing.T) {
	var p pauseResults
	record := func(system testnode.System, seconds ...float64) {
		p.kills.Figures.Series = append(p.kills.Figures.Series,
			clientlib.Series{Name: "Java producer", System: system, Seconds: seconds})
		for _, s := range seconds {
			p.clients.Figures.Failover.Pauses = append(p.clients.Figures.Failover.Pauses,
				clientlib.Pause{Client: "Java 1.2 producer", System: system, Seconds: s, Unfinished: s == 45},
				clientlib.Pause{Client: "Java 1.2 producer", System: system, Seconds: 99, Proxied: true})
		}
	}
	record(testnode.Ours, 1, 1)
	if got := englishPauses.render(p); got != "" {
		t.Errorf("without Apache Kafka:\n%s", got)
	}
	record(testnode.Apache, 45, 30, 45)
	got := englishPauses.render(p) + chinesePauses.render(p)
	for _, want := range []string{
		"killed | 1.00 s (2 samples) | 45.00 s (3 samples) |",
		"dies | 1.0 s (2 samples) | over 45 s (3 samples) |",
		"dies, behind HAProxy | 99.0 s (2 samples) | 99.0 s (3 samples) |",
		"| 超过 45 s（3 个样本） |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
}
