package broker

import (
	"context"
	"errors"
	"slices"

	"weir/internal/common/base/clock"
)

// part is one entry of a node's list. Every field is optional.
type part struct {
	// skip leaves the part out on this node.
	skip bool
	// check returns why start would fail, as far as the scope shows, for Check. It takes no lock, writes nothing and opens
	// no listener. Nil errors are ignored.
	check func(Scope) []error
	// start is called in the order of the list. An error ends the node's start.
	start func(context.Context) error
	// run is a task that lasts until its context ends; an error fails the node. The part must come before startTasks.
	run func(context.Context) error
	// stop is called once start has been, even if that failed halfway.
	stop stops
}

// stops holds what a part does in each stage of a stop.
type stops map[stage]func(context.Context, ending) error

// stage is one pass of a stop over the list, from its end to its beginning.
type stage int

const (
	// leaving hands work over and lets requests finish. Tasks still run, because both need the controller and the
	// replicas.
	leaving stage = iota
	// endingTasks cancels the tasks and waits for them.
	endingTasks
	// disconnecting closes what lets requests in.
	disconnecting
	// detaching closes the metrics, which thus cover the last requests, and the connections of the quorum, which those used.
	detaching
	// closing closes files, now that nothing writes to them.
	closing
	stageCount
)

// ending is the way in which a node stops.
type ending int

const (
	shutDown  ending = iota // hands over and leaves clean files
	abandoned               // the start has failed
	killed                  // as if the process had died; the context of the stop has expired
)

// filter drops the error of a server's shutdown on a kill, where it only says that connections were cut.
func (e ending) filter(err error) error {
	if e == killed {
		return nil
	}
	return err
}

// checkParts returns the errors of all checks, in the order of the list.
func checkParts(parts []part, scope Scope) []error {
	var errs []error
	for _, p := range parts {
		if !p.skip && p.check != nil {
			errs = append(errs, p.check(scope)...)
		}
	}
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// start starts the parts in order, up to the first that fails.
func (b *Broker) start(ctx context.Context, parts []part) error {
	for _, p := range parts {
		if p.skip {
			continue
		}
		if p.run != nil && b.tasksStarted {
			panic("BUG: a part with a task comes after startTasks")
		}
		b.started = append(b.started, p)
		if p.start == nil {
			continue
		}
		if err := p.start(ctx); err != nil {
			return err
		}
	}
	return nil
}

// stop takes the started parts through every stage. An error does not keep later steps from running.
func (b *Broker) stop(ctx context.Context, how ending) error {
	var errs []error
	for s := range stageCount {
		for _, p := range slices.Backward(b.started) {
			if step := p.stop[s]; step != nil {
				errs = append(errs, step(ctx, how))
			}
		}
	}
	return errors.Join(errs...)
}

func (b *Broker) prepareTasks() {
	b.life, b.cancel = context.WithCancel(context.Background())
	b.tasks, b.life = clock.NewGroup(b.life, b.clock)
}

// startTasks runs the tasks of the parts started so far. The first that fails ends the others.
func (b *Broker) startTasks() {
	b.tasksStarted = true
	for _, p := range b.started {
		if p.run != nil {
			b.tasks.Go(func() error { return p.run(b.life) })
		}
	}
}

func (b *Broker) stopTasks(_ context.Context, how ending) error {
	b.cancel()
	err := b.tasks.Wait()
	if err != nil && how == abandoned { // the start returns its own error
		b.logger.Debug("stopped", "err", err)
		return nil
	}
	return err
}

// do adapts a step that needs no context and cannot fail.
func do(f func()) func(context.Context) error {
	return func(context.Context) error { f(); return nil }
}

// try adapts a step that needs no context.
func try(f func() error) func(context.Context) error {
	return func(context.Context) error { return f() }
}
