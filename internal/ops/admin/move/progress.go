package move

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/cli"
)

const (
	// stallTimeout is how long a move may come no closer to its end before that counts as a problem.
	stallTimeout = 30 * time.Second
	// burstWindow is how long brokers average a rate by default. Within the first one, copies can be much faster.
	burstWindow = 11 * time.Second
)

// Watch finds the moves that stall without a cause that one reading shows. Its zero value is ready.
type Watch struct {
	marks     map[balance.Replica]mark
	firstSeen map[balance.Replica]time.Time
}

// mark is the moment at which a move was closest to its end.
type mark struct {
	at           time.Time
	left, copied int64
}

// Check takes a reading of the running moves, and sets the Problem of those that have stalled. It clears that of
// a move which is only starting.
func (w *Watch) Check(now time.Time, moves []Running) {
	marks, firstSeen := map[balance.Replica]mark{}, map[balance.Replica]time.Time{}
	for i, m := range moves {
		key := balance.Replica{ID: m.Partition, Broker: m.Broker}
		firstSeen[key] = cmp.Or(w.firstSeen[key], now)
		if strings.HasSuffix(m.Problem, notOpened) && now.Sub(firstSeen[key]) < lagTimeout {
			moves[i].Problem = ""
		}
		if m.Total < 0 {
			continue
		}
		best, isKnown := w.marks[key]
		if left := m.Total - m.Copied; !isKnown || left < best.left || m.Copied < best.copied {
			best = mark{now, left, m.Copied}
		}
		marks[key] = best
		if idle := now.Sub(best.at); idle >= stallTimeout && m.Problem == "" {
			moves[i].Problem = explainStall(m, m.Copied > best.copied, idle.Round(time.Second))
		}
	}
	w.marks, w.firstSeen = marks, firstSeen
}

func explainStall(m Running, isCopying bool, idle time.Duration) string {
	problem := fmt.Sprintf("nothing was copied for %v", idle)
	if isCopying {
		problem = "producers write faster than it is copied"
	}
	if m.Rate > 0 {
		return fmt.Sprintf("%s, at a throttle of %s/s (weir move throttle raises it)", problem, cli.Size(m.Rate))
	}
	return problem + " (weir doctor may show why)"
}

// Progress is how far moves have come.
type Progress struct {
	Copied, Total int64
	Text          string // the above, with the rate and an estimate, or with a problem
}

// Meter sums up the progress of moves.
type Meter struct {
	watch   Watch
	waiting []balance.Move // those of a run that have not started
	total   int64
	first   time.Time // of the readings
	start   time.Time // from which the rate is measured
	initial int64     // bytes copied at start
}

// Measure takes a reading of the running moves.
func (m *Meter) Measure(now time.Time, moves []Running) Progress {
	m.watch.Check(now, moves)
	left := balance.Plan{Moves: m.waiting}.Copied()
	listed, problem, of := left, "", "of"
	for _, r := range moves {
		if r.Total >= 0 {
			left += r.Total - r.Copied
			listed += r.Total
		}
		if r.IsUpperLimit {
			of = "of at most"
		}
		if problem == "" && r.Problem != "" {
			problem = fmt.Sprintf("%s waits, because %s", r.Partition, r.Problem)
		}
	}
	m.total = max(m.total, listed)
	p := Progress{Copied: m.total - left, Total: m.total, Text: fmt.Sprintf("%d running", len(moves))}
	m.first = cmp.Or(m.first, now)
	isThrottled := slices.ContainsFunc(moves, func(r Running) bool { return r.Rate != 0 })
	if m.start.IsZero() || isThrottled && now.Sub(m.first) < burstWindow {
		m.start, m.initial = now, p.Copied
	}
	if len(m.waiting) > 0 {
		p.Text += fmt.Sprintf(", %d to start", len(m.waiting))
	}
	isUnknown := func(r Running) bool { return r.Total < 0 }
	if !slices.ContainsFunc(moves, isUnknown) {
		p.Text += fmt.Sprintf("; %s %s %s copied", cli.Size(p.Copied), of, cli.Size(p.Total))
	}
	if problem != "" {
		p.Text += "; " + problem
	} else if p.Copied > m.initial && left > 0 {
		rate := float64(p.Copied-m.initial) / now.Sub(m.start).Seconds()
		eta := time.Duration(min(float64(left)/rate, 1e9)) * time.Second
		p.Text += fmt.Sprintf(", %s/s, ETA %v", cli.Size(int64(rate)), eta)
	}
	p.Text = "moves: " + p.Text
	return p
}
