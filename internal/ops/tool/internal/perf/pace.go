package perf

import (
	"context"
	"time"
)

// Pace keeps work from exceeding a rate.
type Pace struct {
	rate  float64
	start time.Time
	done  float64
}

// shortest is what is worth a pause.
const shortest = time.Millisecond

// NewPace begins now. A negative rate is no limit, and 0 lets nothing pass.
func NewPace(perSecond float64) *Pace { return &Pace{rate: perSecond, start: time.Now()} }

// Wait returns when the next one may go, or with an error when the context ends.
func (p *Pace) Wait(ctx context.Context) error {
	if p.rate < 0 {
		return ctx.Err()
	}
	if p.rate == 0 {
		<-ctx.Done()
		return ctx.Err()
	}
	early := time.Duration(p.done/p.rate*float64(time.Second)) - time.Since(p.start)
	p.done++
	if early < shortest {
		return ctx.Err()
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(early):
		return nil
	}
}
