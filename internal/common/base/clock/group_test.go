package clock

import (
	"errors"
	"testing"
)

func TestGroupEndsAllTasksAtTheFirstError(t *testing.T) {
	failure := errors.New("failure")
	g, ctx := NewGroup(t.Context(), System{})
	waited := false
	g.Go(func() error {
		waited = !Wait(ctx, System{}, nil)
		return ctx.Err()
	})
	g.Go(func() error { return failure })
	if err := g.Wait(); !errors.Is(err, failure) || !waited {
		t.Errorf("Wait returned %v; the other task had ended: %t", err, waited)
	}
}
