package pace

import (
	"context"
	"time"
)

// undisturbedTime is how long a check runs before it first offers its core. Most batches need less.
const undisturbedTime = 200 * time.Microsecond

// Turn is the permission to run one check, and paces it. The zero value is ready for Take. It can be used again after
// End, but must not be copied.
type Turn struct {
	Pacer
	// IsPolite makes the check offer its core even before it is costly. That slows it down on a busy machine.
	IsPolite bool

	turns *Turns // between Take and End
	topic string
	due   time.Time // of the next offer
}

// Take waits for one of the topic's turns, so the caller must hold nothing that other topics need. It fails only if ctx
// ends during a long wait, and else must be followed by End. With nil turns, it neither waits nor paces.
func (t *Turn) Take(ctx context.Context, turns *Turns, topic string) error {
	pause := t.Pause
	if pause == nil {
		pause = t.offerCore
	}
	*t = Turn{Pacer: Pacer{Pause: pause}}
	if turns == nil {
		return nil
	}
	err := turns.take(ctx, topic)
	if err != nil {
		return err
	}
	t.turns, t.topic = turns, topic
	return nil
}

// End gives the turn back.
func (t *Turn) End() {
	if t.turns != nil {
		t.turns.pass(t.topic, t.isCostly())
		t.turns = nil
	}
}

func (t *Turn) isCostly() bool { return t.Spent() > CostlySteps }

// offerCore is needed because the kernel lets a thread that wakes on a busy core wait for milliseconds. The check then
// works for as long as it has waited, so it cannot be starved.
func (t *Turn) offerCore() {
	if t.turns == nil || !t.IsPolite && !t.isCostly() {
		return
	}
	began := t.turns.clock.Now()
	if t.due.IsZero() {
		t.due = began.Add(undisturbedTime)
	}
	if began.Before(t.due) {
		return
	}
	t.turns.yield()
	ended := t.turns.clock.Now()
	t.due = ended.Add(ended.Sub(began))
}
