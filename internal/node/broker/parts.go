package broker

import (
	"context"

	"weir/internal/common/base/clock"
	"weir/internal/node/broker/observe"
	"weir/internal/node/coordinator/statetopics"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/lifecycle"
)

// parts lists what a node consists of, in the order of its start. A new subsystem is one entry. The list is made before any
// part exists, so an entry reaches another part's value through a method of Broker or a closure.
func (b *Broker) parts() []part {
	broker, controller := b.o.Node.Broker, b.o.Node.Controller
	tiered := broker && b.o.Static.Tiering()
	registry := broker && b.o.Static.Registry()
	return []part{
		// Data that Weir would damage is refused before any file changes.
		{check: b.checkData, start: try(func() error { return b.data().Refuse() })},
		// Before the disks are observed, because a slow store is no reason to give up partitions.
		{skip: !tiered, check: b.checkTiering, start: try(b.openStore)},
		{start: do(b.openClockGuard), run: b.watchClock},
		{start: do(b.configureAccessLog), run: b.runAccessLog, stop: stops{detaching: b.flushAccessLog}},
		{start: do(b.observeDisks)},
		{start: do(func() { observe.WarnOfSettings(b.o.Static, b.o.Node, b.logger) })},
		{check: b.checkStorage, start: b.openDirs, run: b.recover, stop: stops{closing: b.closeDirs}},
		{run: func(ctx context.Context) error { return b.dirs.Watch(ctx) }},
		{start: try(b.peers.LoadCredentials), run: b.security.WatchFiles},
		{run: b.security.WatchGrants}, // apart, because reading a file may hang
		{
			start: try(b.openQuorum), run: func(ctx context.Context) error { return b.quorum.Run(ctx) },
			stop: stops{detaching: b.closeQuorum, closing: b.closeMetalog},
		},
		{run: b.keepReserve},
		{run: func(ctx context.Context) error { return b.silence.Watch(ctx, b.quorum) }},
		{skip: !controller, run: func(ctx context.Context) error { return b.liveness.Run(ctx) }},
		// The controller resigns after the broker has left, which needs a controller to ask.
		{skip: !controller, run: b.registerController, stop: stops{leaving: b.resign}},
		{skip: !broker, start: do(b.openControllerWaits), stop: stops{disconnecting: b.closeControllerWaits}},

		// From here on, the order is also that in which the parts see a new image.
		{skip: !b.o.Static.Authorizer(), check: b.checkAuthorizer, start: try(b.openAuthorizer)},
		{skip: broker, start: do(b.openControllerConfigs)},
		{skip: !tiered, start: do(b.openTiering), run: b.runTiering, stop: stops{disconnecting: b.closeTiering}},
		{
			skip: !broker, check: b.checkCoordinators, start: try(b.openCoordinators),
			stop: stops{leaving: b.stopCoordinatorsEarly, closing: b.closeCoordinators},
		},
		{skip: !broker, start: do(b.openMirroring), run: b.runCopier, stop: stops{endingTasks: b.stopLinks}},
		{
			skip: !broker, start: do(b.openCutOff),
			run: func(ctx context.Context) error { b.cutOff.Run(ctx); return nil },
		},
		{skip: !broker, start: do(b.openReplicas), run: func(ctx context.Context) error { return b.replicas.Run(ctx) }},
		{skip: !broker, start: do(b.openCleaner), run: b.runCleaner},
		b.trafficPart(),
		{skip: !registry, start: do(b.openRegistry), run: b.runRegistry},
		{skip: !broker, start: do(b.openSchemaChecker), run: b.runSchemaChecker},
		{run: func(ctx context.Context) error { b.watchProblems(ctx); return nil }},
		{start: do(b.openWatchdog), run: func(ctx context.Context) error { b.watchdog.Run(ctx); return nil }},
		// Listeners are bound before the registration, which needs their ports. They accept nothing yet.
		{
			check: b.checkHandlers, start: try(b.openNetwork),
			stop: stops{leaving: b.stopListeners, disconnecting: b.disconnect},
		},
		{skip: !registry, start: try(b.bindRegistry), stop: stops{leaving: b.closeRegistryPort}},
		{
			skip: !broker, start: do(b.openLifecycle), run: func(ctx context.Context) error { return b.lifecycle.Run(ctx) },
			stop: stops{leaving: b.leave},
		},
		{skip: !broker, run: func(ctx context.Context) error { return b.runOnceCaughtUp(ctx, b.announceLogEnds) }},
		{start: try(b.openZooKeeper), stop: stops{leaving: b.closeZooKeeper}},
		{start: try(b.openMetrics), stop: stops{detaching: b.closeMetrics}},

		// Everything is built, so the tasks may run and other nodes may reach the controller.
		{skip: b.o.Inspect == nil, start: do(func() { b.o.Inspect(b.observed()) })},
		{start: do(b.startTasks), stop: stops{endingTasks: b.stopTasks}},
		{skip: !controller, start: do(func() { b.control.Start() })},
		{skip: !broker, start: b.awaitUnfenced},

		// The registration told the controller that we have caught up: the image holds every topic, ACL and setting there is.
		{skip: !broker, check: b.checkStoredPlugins, start: try(func() error { return b.security.CheckStoredPlugins(b.image()) })},
		{skip: !broker || !b.o.Static.Authorizer(), start: do(func() { b.authorizer.MarkLoaded() })},
		{check: b.checkSecurity},
		{skip: !broker, start: try(func() error { return b.security.ApplyStored(b.clients) })},
		{skip: !broker, start: do(func() { format.WarnOfUnserved(b.served(), b.image(), b.logger) })},
		{skip: !broker, start: do(func() { statetopics.WarnOfFragile(b.image(), b.logger) })},
		{skip: !registry, check: b.checkRegistryPort, start: try(func() error { return b.registryPort.Serve() })},
		{skip: !broker, start: do(func() { b.clients.Start() })},
		{skip: !broker, start: do(func() { close(b.caughtUp) })},
	}
}

// runOnceCaughtUp runs a task that must not act on an old image.
func (b *Broker) runOnceCaughtUp(ctx context.Context, task func(context.Context)) error {
	if clock.Wait(ctx, b.clock, b.caughtUp) {
		task(ctx)
	}
	return nil
}

// openCoordinators makes the coordinators and share delivery. Each is made after those that it calls.
func (b *Broker) openCoordinators() error {
	b.openTxns()
	b.openShareState()
	b.openDelivery()
	return b.openGroups()
}

// openControllerConfigs follows the dynamic configuration on a node without replicas, which do that on a broker.
func (b *Broker) openControllerConfigs() {
	c := newNodeConfigs(b.o.Static, b.o.Node.NodeID)
	b.configs = c
	b.quorum.Subscribe(c)
	b.quorum.Subscribe(dynamic{b, map[string]string{}})
}

func (b *Broker) registerController(ctx context.Context) error {
	return lifecycle.RegisterController(ctx, b.controllerRegistration())
}
