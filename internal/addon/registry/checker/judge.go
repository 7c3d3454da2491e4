package checker

import (
	"context"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/require"
	"weir/internal/common/config"
	"weir/internal/node/api/recordcheck"
	"weir/internal/node/measure/traffic"
)

// Begin starts to inspect a batch by the schemas that the broker has read so far.
func (c *Checker) Begin(topic string, r config.Requirement) recordcheck.Inspection {
	state := c.o.Registry.Known()
	if state == nil {
		c.markNeeded()
		state = &c.nothing
	}
	return c.begin(NewRule(topic, r), state, false)
}

// Confirm returns a judge that knows all that was registered before the call.
func (c *Checker) Confirm(ctx context.Context) (recordcheck.Judge, error) {
	state, err := c.confirm(ctx)
	if err != nil {
		return nil, err
	}
	return confirmed{c, state}, nil
}

// confirmed judges by a state that was confirmed after the batches arrived.
type confirmed struct {
	checker *Checker
	state   *registry.State
}

func (j confirmed) Begin(topic string, r config.Requirement) recordcheck.Inspection {
	return j.checker.begin(NewRule(topic, r), j.state, true)
}

func (c *Checker) begin(rule require.Rule, state *registry.State, isConfirmed bool) *inspection {
	in := &inspection{checker: c}
	in.Begin(rule, state, isConfirmed, c.load)
	in.SetClock(c.o.Clock)
	return in
}

// inspection implements recordcheck.Inspection.
type inspection struct {
	require.Inspection

	checker *Checker
}

func (in *inspection) HasFindings() bool {
	return in.Offending > 0 || in.Unchecked > 0 || in.HasDoubts()
}

func (in *inspection) Count(batch traffic.Offence) { in.checker.record(batch, &in.Inspection) }
