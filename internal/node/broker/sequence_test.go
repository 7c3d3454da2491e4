package broker

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
)

func TestFailedStartStopsWhatItReached(t *testing.T) {
	var steps []string
	errStart, errStop := errors.New("start"), errors.New("stop")
	step := func(name string, err error) func(context.Context, ending) error {
		return func(context.Context, ending) error {
			steps = append(steps, name)
			return err
		}
	}
	entry := func(name string, err error) part {
		return part{
			start: try(func() error { steps = append(steps, "start-"+name); return err }),
			stop:  stops{leaving: step("leave-"+name, errStop), closing: step("close-"+name, nil)},
		}
	}
	skipped := entry("skipped", nil)
	skipped.skip = true
	b := new(Broker)
	if err := b.start(t.Context(), []part{entry("a", nil), skipped, entry("b", errStart), entry("c", nil)}); !errors.Is(err, errStart) {
		t.Errorf("start: %v", err)
	}
	if err := b.stop(t.Context(), abandoned); !errors.Is(err, errStop) {
		t.Errorf("stop: %v", err)
	}
	if got, want := strings.Join(steps, " "), "start-a start-b leave-b leave-a close-b close-a"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFailedTaskEndsTheOthers(t *testing.T) {
	errTask := errors.New("task")
	for how, want := range map[ending]error{shutDown: errTask, killed: errTask, abandoned: nil} {
		b := &Broker{logger: slog.New(slog.DiscardHandler)}
		b.prepareTasks()
		if err := b.start(t.Context(), []part{
			{run: func(ctx context.Context) error { <-ctx.Done(); return nil }},
			{run: func(context.Context) error { return errTask }},
			{start: do(b.startTasks), stop: stops{endingTasks: b.stopTasks}},
		}); err != nil {
			t.Fatal(err)
		}
		<-b.Failed()
		if err := b.stop(t.Context(), how); !errors.Is(err, want) {
			t.Errorf("ending %d: got %v, want %v", how, err, want)
		}
	}
}
