package move

import (
	"context"
	"fmt"
)

// EventKind says what an Event is good for.
type EventKind int

// The kinds of events.
const (
	Claimed EventKind = iota // the cluster has accepted the run; this has no text
	Remark                   // what the run has done or met
	Hint                     // what the user may do next
)

// Event is something that a run has to tell.
type Event struct {
	Kind EventKind
	Text string
}

// Observer connects a run with its user. Any of the functions may be nil.
type Observer struct {
	Notify  func(Event)
	Observe func(Progress)
	// Confirm returns nil if a new plan may run despite warnings that no earlier plan had. Without it, none may.
	Confirm func(ctx context.Context, warnings []string) error
}

func (o Observer) notify(kind EventKind, text string) {
	if o.Notify != nil {
		o.Notify(Event{kind, text})
	}
}

func (o Observer) remarkf(format string, args ...any) { o.notify(Remark, fmt.Sprintf(format, args...)) }

func (o Observer) hintf(format string, args ...any) { o.notify(Hint, fmt.Sprintf(format, args...)) }
