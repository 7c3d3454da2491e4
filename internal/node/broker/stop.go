package broker

import (
	"context"
	"errors"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/lifecycle"
)

// leave asks the controller to move leaderships away, for as long as there is a
// node that can.
func (b *Broker) leave(ctx context.Context, how ending) error {
	if how != shutDown || !lifecycle.ControlledShutdown(b.o.Static) {
		return nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer clock.OnDone(b.life, b.clock, func() { cancel(errors.New("a part of the node has failed")) })()
	clock.Go(b.clock, func() { b.cancelWhenLeaderless(ctx, cancel) })
	b.noteStopping(ctx)
	err := b.requestShutdown(ctx)
	if errors.Is(err, errVotersStopped) {
		b.logger.Info("stopping without a controller", "reason", err)
		b.votersStopped = true
		b.replicas.AwaitUndecidedWrites(ctx)
		return nil
	}
	if err != nil {
		b.logger.Warn("controlled shutdown failed; stopping anyway", "err", err)
	} else {
		b.replicas.AwaitElections(ctx)
	}
	b.replicas.AwaitUndecidedWrites(ctx)
	switch {
	case b.o.Static.IsPod():
		b.linger(ctx, redirectFor)
	case err == nil && b.txns.HasActiveProducers():
		// Apache Kafka takes up to a heartbeat interval to stop, in which producers learn their new coordinator.
		// kafka-python hangs if the old one refuses its connection instead.
		b.linger(ctx, b.tuning.RedirectProducers)
	}
	return nil
}

var errVotersStopped = errors.New("the metadata quorum has no leader, because too many voters have stopped")

// requestShutdown waits for the controller's consent, unless the whole cluster turns out to be stopping.
func (b *Broker) requestShutdown(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	progress := func() int64 { return b.image().Provenance.Offset + b.replicas.SumReplicatedOffsets() }
	clock.Go(b.clock, func() {
		if awaitClusterStop(ctx, b.clock, b.transport.HasLostMajority, progress) {
			cancel(errVotersStopped)
		}
	})
	return b.lifecycle.Shutdown(ctx)
}

// voterProbeDelay is longer than a usual controlled shutdown, which thus sends no probe.
const voterProbeDelay = 500 * time.Millisecond

// awaitClusterStop returns true once the quorum is gone and progress stands still, or false when ctx ends.
// The controllers may only be restarting, so a broker whose records still get replicated waits for a handover.
func awaitClusterStop(
	ctx context.Context, c clock.Clock, hasLostMajority func(context.Context) bool, progress func() int64,
) bool {
	for clock.WaitAtMost(ctx, c, nil, voterProbeDelay) {
		for before := progress(); hasLostMajority(ctx); before = progress() {
			if progress() == before {
				return true
			}
		}
	}
	return false
}

// A pod's address goes silent when its process exits, and a client that connects to it then waits for 10 s or more.
const (
	// redirectFor lets each client learn the new leaders and coordinators here. Consumers send a heartbeat every 3 or 5 s.
	redirectFor = 6 * time.Second
	// refuseFor lets the kernel refuse the clients that reconnect at once.
	refuseFor = time.Second
)

// linger delays the stop of a broker whose clients can go to another broker.
func (b *Broker) linger(ctx context.Context, d time.Duration) {
	for other := range b.image().Brokers() {
		if other.ID != b.o.Node.NodeID && other.Active() {
			b.logger.Info("waiting for clients to move to other brokers", "for", d)
			clock.Sleep(ctx, b.clock, d)
			return
		}
	}
}

// leaderlessFor is how long a broker that stops waits for a controller while there
// is none: the last nodes of a cluster that is stopped never get one.
const leaderlessFor = 5 * time.Second

// cancelWhenLeaderless ends a controlled shutdown that has no controller to ask.
func (b *Broker) cancelWhenLeaderless(ctx context.Context, cancel context.CancelCauseFunc) {
	const interval = 250 * time.Millisecond
	for leaderless := time.Duration(0); clock.WaitAtMost(ctx, b.clock, nil, interval); {
		if leaderless += interval; b.transport.HasLeader() {
			leaderless = 0
		} else if leaderless >= leaderlessFor {
			cancel(errors.New("the metadata quorum has no leader"))
		}
	}
}

// stopListeners lets the requests of clients finish. A kill also cuts the controller's connections before anything else
// stops.
func (b *Broker) stopListeners(ctx context.Context, how ending) error {
	switch {
	case how == killed:
		return b.closeListeners(ctx, how)
	case how == shutDown && b.clients != nil:
		return b.clients.Shutdown(ctx)
	}
	return nil
}

func (b *Broker) closeListeners(ctx context.Context, how ending) error {
	var errs []error
	for _, s := range b.servers() {
		errs = append(errs, how.filter(s.Shutdown(ctx)))
	}
	return errors.Join(errs...)
}

// disconnect closes the listeners, and then the exporter of the telemetry that they received.
func (b *Broker) disconnect(ctx context.Context, how ending) error {
	err := b.closeListeners(ctx, how)
	b.telemetry.close(ctx)
	if how == shutDown && b.o.Static.IsPod() {
		b.linger(ctx, refuseFor)
	}
	return err
}

// stopCoordinatorsEarly stops the coordinators while replicas still commit their writes.
func (b *Broker) stopCoordinatorsEarly(_ context.Context, how ending) error {
	if how != abandoned {
		b.stopCoordinators()
		b.lastEpoch = b.lifecycle.Epoch()
	}
	return nil
}

// closeCoordinators stops the coordinators of a failed start, which never served.
func (b *Broker) closeCoordinators(_ context.Context, how ending) error {
	if how == abandoned {
		b.stopCoordinators()
	}
	return nil
}

func (b *Broker) stopCoordinators() {
	b.delivery.Stop()
	b.shareState.Stop()
	b.txns.Stop()
	if b.groups != nil {
		b.groups.Stop()
	}
}

func (b *Broker) closeMetrics(ctx context.Context, how ending) error {
	if b.metrics == nil {
		return nil
	}
	return how.filter(b.metrics.Shutdown(ctx))
}

func (b *Broker) closeQuorum(context.Context, ending) error {
	if b.quorum != nil {
		b.quorum.Close()
	}
	if b.transport != nil {
		b.transport.Close()
	}
	return nil
}

func (b *Broker) closeMetalog(context.Context, ending) error {
	if b.metalog == nil {
		return nil
	}
	return b.metalog.Close()
}

// closeDirs gives back the locks of the directories, under which the metadata log writes. A failed start leaves them as clean
// as it found them: without its marker the broker would lose its place in every ELR.
func (b *Broker) closeDirs(_ context.Context, how ending) error {
	switch {
	case b.dirs == nil:
		return nil
	case how == shutDown:
		return b.dirs.Close(b.lastEpoch)
	case how == killed || !b.verdict.Clean:
		return b.dirs.Crash()
	case b.lifecycle != nil && b.lifecycle.Epoch() >= 0:
		return b.dirs.Close(b.lifecycle.Epoch())
	}
	return b.dirs.Close(b.verdict.VerifiedEpoch)
}
