package brokers

import (
	"context"
	"slices"
	"sync"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const maxEndedJobs = 5

// moveJobs are an identity's running moves and its latest ended ones, which may end while no page is open.
type moveJobs struct {
	mu      sync.Mutex
	running []*moveJob
	ended   []*moveJob // oldest first
}

// moveJob is guarded by the lock of its moveJobs.
type moveJob struct {
	subject   string // "" for the removal of a changed throttle
	plan      move.Plan
	cancelled bool // in this session
	ended     time.Time
	err       error
}

func moveJobsOf(r *web.Request) *moveJobs {
	return web.State(r.Identity, func() *moveJobs { return &moveJobs{} })
}

func (all *moveJobs) begin(j *moveJob) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.running = append(all.running, j)
}

func (all *moveJobs) end(j *moveJob, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	j.ended, j.err = time.Now(), err
	all.running = slices.DeleteFunc(all.running, func(other *moveJob) bool { return other == j })
	all.ended = append(all.ended, j)
	all.ended = all.ended[max(0, len(all.ended)-maxEndedJobs):]
}

// markCancelled keeps jobs from being reported as failures after a cancellation that began at since.
func (all *moveJobs) markCancelled(moves []move.Running, since time.Time) {
	cancelled := map[client.Partition]bool{}
	for _, m := range moves {
		cancelled[m.Partition] = true
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, j := range slices.Concat(all.running, all.ended) {
		if !j.ended.IsZero() && j.ended.Before(since) {
			continue
		}
		j.cancelled = j.cancelled ||
			slices.ContainsFunc(j.plan.Moves, func(m balance.Move) bool { return cancelled[m.ID] }) ||
			slices.ContainsFunc(j.plan.DirMoves, func(m move.DirMove) bool { return cancelled[m.ID] })
	}
}

// startMove returns when the cluster has accepted or refused the plan. The end of the session reverts the move,
// because Apache Kafka's controller would not remove its throttle afterwards.
func startMove(r *web.Request, subject string, plan move.Plan) error {
	jobs := moveJobsOf(r)
	j := &moveJob{subject: subject, plan: plan}
	started := make(chan error, 1)
	endJob := r.Identity.BeginJob("the move of " + subject)
	err := runDetached(r.Identity, func(ctx context.Context, c *client.Client) {
		jobs.begin(j)
		var accept sync.Once
		err := plan.Run(ctx, c, func([]move.Running) { accept.Do(func() { started <- nil }) })
		accept.Do(func() { started <- err })
		endJob(err)
		jobs.end(j, err)
	})
	if err != nil {
		endJob(nil)
		return err
	}
	select {
	case err := <-started:
		return err
	case <-r.Ctx.Done():
		return r.Ctx.Err()
	}
}

func renderMoveOutcomes(r *web.Request) g.Node {
	all := moveJobsOf(r)
	all.mu.Lock()
	defer all.mu.Unlock()
	var notices g.Group
	for _, j := range slices.Backward(all.ended) {
		notices = append(notices, j.render())
	}
	return notices
}

func renderEnd(at time.Time) g.Node {
	return h.P(h.Class("muted small"), g.Text("At "), ui.Clock(at), g.Text(" "), ui.Zone())
}

func (j *moveJob) render() g.Node {
	when := renderEnd(j.ended)
	if j.err == nil {
		return ui.Notice(ui.Good, "The move of "+j.subject+" has finished", when)
	}
	if j.cancelled && len(j.plan.Moves)+len(j.plan.DirMoves) == 1 {
		return ui.Notice(ui.Info, "The move of "+j.subject+" was cancelled", when)
	}
	if j.cancelled {
		return ui.Notice(ui.Info, "The move of "+j.subject+" was cancelled, in whole or in part", when)
	}
	cause := h.P(ui.Text(web.ErrorText(j.err)))
	if j.subject == "" {
		return ui.Notice(ui.Bad, "The changed throttle may remain", cause, when)
	}
	return ui.Notice(ui.Warn, "The move of "+j.subject+" has stopped", cause, when)
}
