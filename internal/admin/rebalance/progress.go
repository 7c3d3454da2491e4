package rebalance

import (
	"context"
	"fmt"
	"time"

	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

// Progress is how far a run has come.
type Progress struct {
	Copied int64
	Total  int64
	Left   int    // partitions
	Text   string // the above, with the rate and an estimate
}

// progress reports on a terminal continuously, and elsewhere in a line now and then.
type progress struct {
	e       *cli.Env
	observe func(Progress)
	moves   int // not finished
	total   int64
	done    int64 // bytes of finished moves
	initial int64 // bytes copied at start
	start   time.Time
	printed time.Time

	copied   int64     // at the last report
	running  int       // moves at the last report
	advanced time.Time // when either last changed
}

// stallTimeout is how long nothing may be copied before the estimate gives way to a warning.
const stallTimeout = 30 * time.Second

func newProgress(e *cli.Env, moves []balance.Move) *progress {
	return &progress{e: e, moves: len(moves), total: balance.Plan{Moves: moves}.Copied()}
}

func (r *runner) beginProgress(moves []balance.Move) *progress {
	p := newProgress(r.e, moves)
	if p.observe = r.o.Observe; p.observe != nil {
		p.observe(Progress{Total: p.total, Left: p.moves, Text: "starting"})
	}
	return p
}

func (p *progress) complete(m balance.Move) { p.moves, p.done = p.moves-1, p.done+m.Copied() }

func (p *progress) report(now time.Time, copied int64, running []balance.Move) {
	if p.start.IsZero() {
		p.start, p.initial = now, copied
	}
	if p.advanced.IsZero() || copied != p.copied || len(running) != p.running {
		p.advanced, p.copied, p.running = now, copied, len(running)
	}
	line := fmt.Sprintf("%s of %s copied, %d partitions left", cli.Size(copied), cli.Size(p.total), p.moves)
	if idle := now.Sub(p.advanced); idle >= stallTimeout && len(running) > 0 {
		line += fmt.Sprintf("; %s has made no progress for %v: see weir doctor, or raise --throttle", running[0].ID, idle.Round(time.Second))
	} else if copied > p.initial && copied < p.total {
		rate := float64(copied-p.initial) / now.Sub(p.start).Seconds()
		eta := time.Duration(min(float64(p.total-copied)/rate, 1e9)) * time.Second
		line += fmt.Sprintf(", %s/s, ETA %v", cli.Size(int64(rate)), eta)
	}
	if p.observe != nil {
		p.observe(Progress{Copied: copied, Total: p.total, Left: p.moves, Text: line})
		return
	}
	p.e.Status(line)
	if !p.e.Live && (p.moves == 0 || now.Sub(p.printed) > 10*time.Second) {
		p.printed = now
		p.e.Errorf("%s", line)
	}
}

// measure asks the destinations how much they have copied. It fails while one is down or lacks its new replica.
func (r *runner) measure(ctx context.Context, moves []balance.Move, p *progress) error {
	incoming, copied := map[int32][]balance.Move{}, p.done
	for _, m := range moves {
		for _, id := range m.Adding() {
			incoming[id] = append(incoming[id], m)
		}
	}
	for id, list := range incoming {
		only := map[string][]int32{}
		for _, m := range list {
			only[m.Topic] = append(only[m.Topic], m.Partition)
		}
		res, err := r.readDirs(ctx, id, only)
		if err != nil {
			return err
		}
		sizes := balance.Sizes(res)
		for _, m := range list {
			size, ok := sizes[m.ID]
			if !ok {
				return fmt.Errorf("broker %d has no online replica of %s", id, m.ID)
			}
			copied += min(size, m.Bytes)
		}
	}
	p.report(time.Now(), copied, moves)
	return nil
}
