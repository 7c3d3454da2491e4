package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

const (
	// maxControllerWait is how long the controller may hold up a client's connection.
	maxControllerWait = 2 * time.Second
	// silenceCheck is how often a wait checks that the controller is still heard.
	silenceCheck = 50 * time.Millisecond
	// changeTimeout bounds one attempt to change the metadata in the background.
	changeTimeout = 10 * time.Second
	// cheapWait is how long a change may take to fail without becoming a miss.
	cheapWait = 250 * time.Millisecond
	// missPeriod is how long an API's misses are remembered, counted from the first.
	missPeriod = time.Minute
	// maxMisses bounds them. With that many, no request of the API waits for the rest of the period.
	maxMisses = 256
)

var errControllerLate = fmt.Errorf("no controller has responded in time: %w", context.DeadlineExceeded)

// ControllerWaits owns the waits for the controller that Kafka lacks. They spare clients an error, but hold up all
// later requests of the connection. So:
//
//   - A request waits only while the controller is heard, and so never for an election.
//   - A wait lasts at most maxControllerWait, unless a creation has to ask a mirror's source first.
//   - After a timeout, no request waits until the controller responds in time again.
//   - No request waits for a miss, which is a name for which an earlier request of its API has waited in vain.
type ControllerWaits struct {
	isHeard func() bool
	catchUp func(context.Context) error
	clock   clock.Clock
	logger  *slog.Logger
	life    context.Context
	cancel  context.CancelFunc
	tasks   clock.WaitGroup

	mu      sync.Mutex
	probing bool // a wait has timed out
	byAPI   [maxKey + 1]waitHistory
}

// failures has the cause for each name that could not be found or created.
type failures map[string]error

// NewControllerWaits takes the quorum's HearsController and its unbounded form of CatchUp.
func NewControllerWaits(
	isHeard func() bool, catchUp func(context.Context) error, c clock.Clock, logger *slog.Logger,
) *ControllerWaits {
	w := &ControllerWaits{isHeard: isHeard, catchUp: catchUp, clock: c, logger: logger}
	w.life, w.cancel = context.WithCancel(context.Background())
	return w
}

// Close ends the work in the background.
func (w *ControllerWaits) Close() {
	w.mu.Lock()
	w.cancel()
	w.mu.Unlock()
	w.tasks.Wait(w.clock)
}

// CatchUp returns nil when the image has everything that the controller had committed before the call.
func (w *ControllerWaits) CatchUp(ctx context.Context) error {
	if w.isControllerAbsent() {
		return errControllerLate
	}
	return w.wait(ctx, maxControllerWait, w.catchUp)
}

// awaitTopics catches up for the sake of topics that the image lacks. findUnknown lists those that it still lacks.
func (w *ControllerWaits) awaitTopics(ctx context.Context, api kmsg.Key, topics []string, findUnknown func() []string) {
	if w.areMisses(api, topics) {
		return
	}
	err := w.CatchUp(ctx)
	unknown := findUnknown()
	if len(unknown) == 0 || ctx.Err() != nil {
		return
	}
	if err != nil { // the misses bound how often this is logged
		w.logger.Info("cannot ask the controller about a client's unknown partition", "topic", unknown[0], "err", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.byAPI[api].record(unknown, failAll(unknown, errUnknownPartition), w.clock.Now())
}

// awaitChange runs change in the background, so that it also succeeds with a slow controller. A request that may not
// wait for the result gets each name's last failure, or errControllerLate.
func (w *ControllerWaits) awaitChange(
	ctx context.Context, api kmsg.Key, names []string, limit time.Duration, change func(context.Context) failures,
) failures {
	mayWait := !w.isControllerAbsent() && !w.areMisses(api, names)
	history := &w.byAPI[api]
	failed := failAll(names, errControllerLate)
	result := make(chan failures, 1)

	w.mu.Lock()
	if mayWait || !covers(history.changing, names) {
		w.startChangeLocked(history, names, change, result)
	}
	if !mayWait {
		maps.Copy(failed, history.misses)
		w.mu.Unlock()
		return failed
	}
	w.mu.Unlock()

	var outcome failures
	err := w.wait(ctx, limit, func(ctx context.Context) (err error) {
		outcome, err = clock.Receive(ctx, w.clock, result, nil)
		return err
	})
	if err == nil {
		return outcome
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(result) == 0 && ctx.Err() == nil { // a result that has just arrived is already recorded
		history.record(names, failed, w.clock.Now())
	}
	return failed
}

func (w *ControllerWaits) startChangeLocked(
	history *waitHistory, names []string, change func(context.Context) failures, result chan<- failures,
) {
	if history.changing == nil {
		history.changing = map[string]bool{}
	}
	for _, name := range names {
		history.changing[name] = true
	}
	w.startLocked(func() {
		ctx, cancel := clock.WithTimeout(w.life, w.clock, changeTimeout)
		defer cancel()
		began := w.clock.Now()
		failed := change(ctx)
		wasCheap := w.clock.Now().Sub(began) <= cheapWait

		w.mu.Lock()
		defer w.mu.Unlock()
		for _, name := range names {
			delete(history.changing, name)
		}
		misses := failed
		isOutage := w.isControllerAbsentLocked() && ctx.Err() != nil // it prevents waits for just as long as it lasts
		if wasCheap || isOutage {
			misses = nil
		}
		history.record(names, misses, w.clock.Now())
		result <- failed
	})
}

// wait runs f within a limit, while the controller is heard. After a timeout, a probe waits in place of the clients.
func (w *ControllerWaits) wait(ctx context.Context, limit time.Duration, f func(context.Context) error) error {
	bounded, cancel := clock.WithTimeout(ctx, w.clock, limit)
	defer cancel()
	clock.Go(w.clock, func() {
		for bounded.Err() == nil && w.isHeard() {
			clock.Sleep(bounded, w.clock, silenceCheck)
		}
		cancel()
	})
	err := f(bounded)
	if err == nil || bounded.Err() == nil || ctx.Err() != nil {
		return err
	}
	if !errors.Is(context.Cause(bounded), context.DeadlineExceeded) {
		return errControllerLate
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.probing {
		w.probing = true
		w.startLocked(w.probe)
	}
	return err
}

// probe returns once catching up no longer times out.
func (w *ControllerWaits) probe() {
	for timedOut := true; timedOut; {
		ctx, cancel := clock.WithTimeout(w.life, w.clock, maxControllerWait)
		err := w.catchUp(ctx)
		timedOut = err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded)
		cancel()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.probing = false
}

func (w *ControllerWaits) startLocked(task func()) {
	if w.life.Err() == nil {
		w.tasks.Go(w.clock, task)
	}
}

func (w *ControllerWaits) isControllerAbsent() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.isControllerAbsentLocked()
}

func (w *ControllerWaits) isControllerAbsentLocked() bool {
	return w.probing || !w.isHeard()
}

func (w *ControllerWaits) areMisses(api kmsg.Key, names []string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	history := &w.byAPI[api]
	if !w.clock.Now().Before(history.expires) {
		history.misses = nil
	}
	return covers(history.misses, names)
}

// waitHistory is kept for each API, so that a consumer of a missing topic does not use up its first producer's wait.
type waitHistory struct {
	misses   failures
	expires  time.Time       // of the misses
	changing map[string]bool // the names for which a change is running
}

func (h *waitHistory) record(names []string, failed failures, now time.Time) {
	if len(h.misses) == 0 {
		h.misses = failures{}
		h.expires = now.Add(missPeriod)
	}
	for _, name := range names {
		delete(h.misses, name)
		if failed[name] != nil && len(h.misses) < maxMisses {
			h.misses[name] = failed[name]
		}
	}
}

// covers reports whether a set has all the names, or is full.
func covers[V any](set map[string]V, names []string) bool {
	isAbsent := func(name string) bool {
		_, found := set[name]
		return !found
	}
	return len(set) >= maxMisses || !slices.ContainsFunc(names, isAbsent)
}

func failAll(names []string, err error) failures {
	failed := make(failures, len(names))
	for _, name := range names {
		failed[name] = err
	}
	return failed
}
