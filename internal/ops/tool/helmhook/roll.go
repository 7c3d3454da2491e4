package helmhook

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/ops/cli"
)

const (
	pollInterval = 2 * time.Second
	// repairDelay lets a failover or a short restart end before a pod counts as broken.
	repairDelay = 15 * time.Second
)

var (
	errSuperseded = errors.New("another upgrade has begun")
	errDeleted    = errors.New("the StatefulSet was deleted")
)

// Roll replaces the outdated pods, and then resumes the StatefulSet. It has no time limit and follows the latest revision, because
// nothing else would carry out a restart, or a rollback without hooks, while the StatefulSet is paused.
func Roll(ctx context.Context, e *cli.Env, name string) error {
	r, err := connect(name)
	if err != nil {
		return err
	}
	return (&roller{release: r, printf: e.Printf}).run(ctx)
}

type roller struct {
	*release
	printf func(format string, args ...any)

	upgrade   string // the first value of pausedBy that was seen
	planned   step
	plannedAt time.Time // since when every observation has led to that step
}

func (r *roller) run(ctx context.Context) error {
	for shown := ""; ; {
		waiting, err := r.advance(ctx)
		switch {
		case errors.Is(err, errSuperseded): // not a failure, which would start this Job again
			r.printf("stopping: %v\n", err)
			return nil
		case errors.Is(err, errDeleted):
			r.printf("stopping: %v\n", err)
			return r.revokeAccess(ctx)
		case err != nil:
			waiting = err.Error()
		case waiting == "":
			r.printf("All pods are up to date.\n")
			return r.revokeAccess(ctx)
		}
		if waiting != shown {
			r.printf("waiting: %s\n", waiting)
			shown = waiting
		}
		if awaitPoll(ctx) != nil {
			return cli.Failf("the update is unfinished: %s", waiting)
		}
	}
}

// advance takes at most one step. It returns why it has to wait, or "" at the end.
func (r *roller) advance(ctx context.Context) (waiting string, err error) {
	o, err := r.observe(ctx)
	switch {
	case err != nil:
		return "", err
	case o.set == nil:
		return "", errDeleted
	case r.upgrade != "" && r.upgrade != o.set.Metadata.Annotations[pausedBy]:
		return "", errSuperseded
	case o.installed == nil:
		return "the ConfigMap " + r.name + " is missing", nil
	case o.set.Status.ObservedGeneration < o.set.Metadata.Generation:
		return "Kubernetes has not processed the change yet", nil
	}
	r.upgrade = o.set.Metadata.Annotations[pausedBy]
	next := o.nextStep()
	steady := r.recordPlan(next)
	switch {
	case next.action == finish:
		return "", r.resume(ctx, o.set)
	case r.upgrade == "": // the StatefulSet is newer than the check
		return "the StatefulSet is being paused", r.pause(ctx, o.set.Metadata.ResourceVersion)
	case next.action == wait:
		return next.reason, nil
	case next.action == repair && steady < repairDelay:
		return "not healthy, and soon replaced: " + listProblems(next.pods), nil
	case next.action == evict && steady < time.Duration(o.set.Spec.MinReadySeconds)*time.Second:
		return "all pods must stay healthy for minReadySeconds", nil
	}
	for _, p := range next.pods {
		if err := r.stop(ctx, p, next.action); err != nil {
			return "", fmt.Errorf("cannot stop %s: %w", p, err)
		}
		r.printf("replacing %s\n", p)
		for _, what := range o.unavoidablePauses(p) {
			r.printf("warning: this restart interrupts %s\n", what)
		}
	}
	return "stopping " + cli.Join(next.pods, ", "), nil
}

// recordPlan returns for how long this has been the next step.
func (r *roller) recordPlan(next step) time.Duration {
	if next.action != r.planned.action || !slices.EqualFunc(next.pods, r.planned.pods, func(a, b pod) bool { return a.uid == b.uid }) {
		r.planned, r.plannedAt = next, time.Now()
	}
	return time.Since(r.plannedAt)
}

func awaitPoll(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(pollInterval):
		return nil
	}
}
