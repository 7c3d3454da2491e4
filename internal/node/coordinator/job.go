package coordinator

import (
	"context"
	"sync"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
)

const (
	// firstPause lets a burst of elections end before a round begins.
	firstPause = 20 * time.Millisecond
	// reportEvery is how many rounds must fail in a row for one report. A few failures are normal while leaders change.
	reportEvery = 10
)

// Job runs rounds of background work, one at a time. It has a goroutine only while a round is wanted.
type Job struct {
	clock    clock.Clock
	maxPause time.Duration
	round    func(context.Context) error
	report   func(error)
	life     context.Context
	cancel   context.CancelFunc
	woken    chan struct{}
	work     clock.WaitGroup

	mu              sync.Mutex
	wanted, running bool
}

// NewJob returns an idle job. A round that fails is retried, and report gets the error if that does not help.
func NewJob(c clock.Clock, maxPause time.Duration, round func(context.Context) error, report func(error)) *Job {
	life, cancel := context.WithCancel(context.Background())
	return &Job{clock: c, maxPause: maxPause, round: round, report: report, life: life, cancel: cancel, woken: make(chan struct{}, 1)}
}

// Wake asks for a round soon.
func (j *Job) Wake() {
	wake.Signal(j.woken)
	j.Retry()
}

// Retry asks for a round after a pause, which grows with each round.
func (j *Job) Retry() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.wanted = true
	if !j.running && j.life.Err() == nil {
		j.running = true
		j.work.Go(j.clock, j.run)
	}
}

// Stop cancels the current round, waits for it, and prevents further ones.
func (j *Job) Stop() {
	j.mu.Lock()
	j.cancel()
	j.mu.Unlock()
	j.work.Wait(j.clock)
}

func (j *Job) run() {
	failures, pause := 0, backoff.Delay[time.Duration]{}
	for {
		over, stop := clock.After(j.clock, pause.Next(firstPause, max(j.maxPause, firstPause)))
		if clock.Select(j.life, j.clock, j.woken, over, nil) == j.woken {
			pause.Reset()
			clock.Sleep(j.life, j.clock, pause.Next(firstPause, firstPause))
		}
		stop()
		if !j.beginRound() {
			return
		}
		err := j.round(j.life)
		if err == nil {
			failures = 0
			continue
		}
		if failures++; failures%reportEvery == 0 {
			j.report(err)
		}
		j.Retry()
	}
}

func (j *Job) beginRound() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.running, j.wanted = j.wanted && j.life.Err() == nil, false
	return j.running
}
