package brokers

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/common/base/wake"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/console/web"
)

const maxMessages = 50

var errRunning = errors.New("a rebalance or decommission is running: wait for it or cancel it")

// jobs holds an identity's latest run.
type jobs struct {
	mu   sync.Mutex
	last *job
}

func jobsOf(r *web.Request) *jobs { return web.State(r.Identity, func() *jobs { return &jobs{} }) }

// job is a rebalance or decommission that this process drives.
type job struct {
	messages
	leaving []int32
	cancel  context.CancelFunc
	claimed chan struct{} // closed once the cluster has accepted the run
	done    chan struct{} // closed after the throttles are removed, or that has failed

	progress  move.Progress // guarded by the lock of messages
	err       error         // set before done is closed
	cancelled bool          // likewise
	ended     time.Time     // likewise
}

// messages keeps the texts of a run's last events.
type messages struct {
	mu    sync.Mutex
	lines []string
}

func (m *messages) add(event move.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lines = append(m.lines, event.Text)
	m.lines = slices.Delete(m.lines, 0, max(0, len(m.lines)-maxMessages))
}

func (m *messages) text() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.lines, "\n")
}

func (j *job) notify(event move.Event) {
	if event.Kind == move.Claimed {
		close(j.claimed)
		return
	}
	j.add(event)
}

func (j *job) observe(p move.Progress) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.progress = p
}

func (j *job) currentProgress() move.Progress {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.progress
}

func (all *jobs) latest() *job {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.last
}

func (all *jobs) running() *job {
	if j := all.latest(); j != nil && !wake.IsClosed(j.done) {
		return j
	}
	return nil
}

// start returns when the cluster has accepted or refused the run.
func (all *jobs) start(r *web.Request, p rebalance.Proposal, o rebalance.Options) error {
	j, err := all.launch(r.Identity, p, o)
	if err != nil {
		return err
	}
	select {
	case <-j.done:
		return j.err
	case <-j.claimed:
	case <-r.Ctx.Done(): // the progress page shows what becomes of it
	}
	return nil
}

func (all *jobs) launch(id *web.Identity, p rebalance.Proposal, o rebalance.Options) (*job, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.last != nil && !wake.IsClosed(all.last.done) {
		return nil, errRunning
	}
	ctx, cancel := context.WithCancel(context.Background())
	j := &job{leaving: o.Leaving, cancel: cancel, claimed: make(chan struct{}), done: make(chan struct{})}
	j.progress = move.Progress{Total: p.Plan.Copied(), Text: "starting"}
	endJob := id.BeginJob(nameRun(o.Leaving))
	err := runDetached(id, func(session context.Context, c *client.Client) {
		defer close(j.done)
		defer func() {
			j.ended = time.Now()
			endJob(j.err)
		}()
		defer cancel()
		defer context.AfterFunc(session, cancel)()
		j.err = errors.New("an internal error occurred; the console's log has the cause") // stays after a panic
		// Nobody can be asked about a new plan, so new warnings end the run.
		j.err = p.Execute(ctx, c, o, move.Observer{Notify: j.notify, Observe: j.observe})
		j.cancelled = j.err != nil && ctx.Err() != nil
	})
	if err != nil {
		cancel()
		endJob(nil)
		return nil, err
	}
	all.last = j
	return j, nil
}

// runDetached gives work its own client, which stays open after a sign-out until work has cleaned up.
func runDetached(id *web.Identity, work func(context.Context, *client.Client)) error {
	c, err := id.OpenForJob()
	if err != nil {
		return err
	}
	err = id.Go(func(session context.Context, _ *client.Client) {
		defer c.Close()
		work(session, c)
	})
	if err != nil {
		c.Close()
	}
	return err
}
