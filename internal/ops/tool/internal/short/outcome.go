package short

import (
	"context"
	"errors"
	"slices"

	"weir/internal/ops/cli"
)

// The values of the member "outcome" in each row of a change.
const (
	outcomePreviewed = "previewed" // nothing was meant to change
	outcomeDeclined  = "declined"  // nothing was changed, for lack of consent
	outcomeDone      = "done"
	outcomeFailed    = "failed" // the change may have been made in part
)

var errDeclined = errors.New("the change has no consent")

// heldRows are the data of a change, which wait until its outcome is known.
type heldRows struct {
	tables []cli.Table
	done   map[string]bool // by the first cell
}

// RunChange runs a command that changes something, or with isPreview only shows the change. The rows that it prints
// as data appear at its end, each with its outcome.
func (s *Session) RunChange(ctx context.Context, isPreview bool, run func() error) error {
	if !s.IsData() {
		return run()
	}
	held := &heldRows{done: map[string]bool{}}
	s.held = held
	err := run()
	s.held = nil
	outcome := outcomeFailed
	switch {
	case isPreview:
		outcome = outcomePreviewed
	case errors.Is(err, errDeclined):
		outcome = outcomeDeclined
	case err == nil && ctx.Err() == nil:
		outcome = outcomeDone
	}
	for _, t := range held.tables {
		if unprinted := s.Print(held.addOutcome(t, outcome)); unprinted != nil {
			return errors.Join(unprinted, err)
		}
	}
	return err
}

func (h *heldRows) addOutcome(t cli.Table, outcome string) cli.Table {
	result := cli.Table{Columns: append(slices.Clip(t.Columns), "outcome")}
	for _, row := range t.Rows {
		own := outcome
		if name, isName := row[0].(string); isName && h.done[name] && outcome != outcomePreviewed {
			own = outcomeDone
		}
		result.Add(append(slices.Clip(row), own)...)
	}
	return result
}

// MarkDone says that the change is complete for the rows that begin with a name, even if others fail.
func (s *Session) MarkDone(name string) {
	if s.held != nil {
		s.held.done[name] = true
	}
}

// MarkReport says that this run only reads, so that its rows get no outcome. Call it before printing any.
func (s *Session) MarkReport() { s.held = nil }

// showHeld lets a person see what a question is about.
func (s *Session) showHeld() error {
	if s.held == nil {
		return nil
	}
	prompt := *s.Env
	prompt.Stdout = s.Stderr
	for _, t := range s.held.tables {
		if err := prompt.Show("table", t); err != nil {
			return err
		}
	}
	return nil
}
