package bench

import (
	"fmt"
	"math"
	"slices"

	"weir/test/harness/testnode"
)

const slowMachineResult = "slow-machine-pauses"

// slowMachineFile is what TestSlowMachine writes.
type slowMachineFile struct {
	testnode.Source
	Machine testnode.Machine `json:"machine"`
	Figures struct {
		Kafka string    `json:"kafka"`
		Rows  []sickRow `json:"rows"`
	} `json:"figures"`
}

// sickRow is one sickness on one system.
type sickRow struct {
	Name   string          `json:"name"`
	System testnode.System `json:"system"`
	Hidden bool            `json:"hidden,omitempty"` // from clients, which no broker can notice

	NamedSeconds   float64 `json:"named_seconds,omitempty"` // 0: never
	Drains         int     `json:"drains"`                  // automatic ones
	BeforeMs       float64 `json:"p99_before_ms"`
	LaterMs        float64 `json:"p99_later_ms"`
	LongestSeconds float64 `json:"longest_seconds"`
	Unfinished     bool    `json:"unfinished,omitempty"` // an early write waited for the whole sickness
	Lost           int     `json:"lost"`
}

const hiddenText = `
No broker notices that clients cannot reach it. In the next case an operator drains Weir's broker after 2 s, and it
stays hidden until all producers have recovered. Kafka's stays hidden for 45 s. The table has the longest wait for an
acknowledgement in seconds. That includes the client's timeouts, and
[depends on chance](client-libraries.md#known-client-faults).
`

func (f slowMachineFile) render() string {
	if len(f.Figures.Rows) == 0 {
		return "\nNot measured (´make bench-faults´).\n"
	}
	weir, kafka := weirSide.title(), kafkaSide.title()+" "+f.Figures.Kafka
	const lost = "lost records, Weir / Kafka"
	slow := [][]string{{"the broker", "named after", "drains", weir, kafka, lost}}
	hidden := [][]string{{"the broker", weir, kafka, lost}}
	for _, ours := range f.Figures.Rows {
		if ours.System != testnode.Ours {
			continue
		}
		both := func(format func(sickRow) string) (string, string) {
			i := slices.IndexFunc(f.Figures.Rows, func(r sickRow) bool {
				return r.Name == ours.Name && r.System == testnode.Apache
			})
			if i < 0 {
				return format(ours), notMeasured
			}
			return format(ours), format(f.Figures.Rows[i])
		}
		ourLoss, theirLoss := both(func(r sickRow) string { return fmt.Sprint(r.Lost) })
		losses := ourLoss + " / " + theirLoss
		if ours.Hidden {
			ourWait, theirWait := both(sickRow.formatLongest)
			hidden = append(hidden, []string{ours.Name, ourWait, theirWait, losses})
			continue
		}
		ourP99, theirP99 := both(sickRow.formatP99)
		slow = append(slow, []string{ours.Name, ours.formatNamed(), fmt.Sprint(ours.Drains), ourP99, theirP99, losses})
	}
	text := markdown(slow, 1)
	if len(hidden) > 1 {
		text += hiddenText + markdown(hidden, 1)
	}
	const source = "\n´make bench-faults´ measured this with %s on %d cores.\n"
	return text + fmt.Sprintf(source, f.Describe(), f.Machine.CPUs)
}

func (r sickRow) formatNamed() string {
	if r.NamedSeconds == 0 {
		return "never"
	}
	return fmt.Sprintf("%.1f s", r.NamedSeconds)
}

func (r sickRow) formatP99() string { return fmt.Sprintf("%.1f / %.1f", r.BeforeMs, r.LaterMs) }

func (r sickRow) formatLongest() string {
	if r.Unfinished {
		return fmt.Sprintf("over %.0f", math.Floor(r.LongestSeconds))
	}
	return fmt.Sprintf("%.1f", r.LongestSeconds)
}
