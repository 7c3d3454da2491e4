package broker

import (
	"context"
	"log/slog"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/node/broker/observe"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/lifecycle"
)

// reportInterval is how often a start that waits is logged, and how often logs are checked for stalled cleanup.
const reportInterval = 5 * time.Second

// riskRounds is how many of those intervals lie between two checks of the partitions for risks. A check visits every replica, and
// what it finds lasts far longer.
const riskRounds = 12

// awaitUnfenced waits until the broker may serve, and logs why it may not yet. After initial.broker.registration.timeout.ms
// Kafka exits; this node logs errors and keeps trying, so that it serves as soon as the controllers are back.
func (b *Broker) awaitUnfenced(ctx context.Context) error {
	began, timeout := b.clock.Now(), lifecycle.RegistrationTimeout(b.o.Static)
	alarm := clock.NewAlarm(b.clock, reportInterval)
	defer alarm.Stop()
	for {
		switch clock.Select(ctx, b.clock, b.lifecycle.Running(), b.Failed(), alarm.C) {
		case b.lifecycle.Running():
			return nil
		case b.Failed():
			return b.tasks.Wait()
		case nil:
			return context.Cause(ctx)
		}
		alarm.Set(reportInterval)
		waited, level, reason := b.clock.Now().Sub(began), slog.LevelInfo, b.lifecycle.Waiting()
		if !b.transport.HasLeader() {
			reason = "this node has not reached a leader of the metadata quorum"
		}
		if waited >= timeout && b.lifecycle.Epoch() < 0 {
			level = slog.LevelError
		}
		b.logger.Log(ctx, level, "not serving yet", "for", waited.Round(time.Second), "reason", reason)
		if b.o.Waiting != nil {
			b.o.Waiting("not serving yet: " + reason)
		}
	}
}

// watchProblems logs the partitions whose retention or compaction cannot make progress, unreachable brokers and other lasting risks,
// until ctx ends.
func (b *Broker) watchProblems(ctx context.Context) {
	alarm := clock.NewAlarm(b.clock, reportInterval)
	defer alarm.Stop()
	stalls := observe.StallReporter{Logger: b.log(loggers.Storage)}
	addresses := observe.AddressReporter{Logger: b.logger, InterBroker: b.o.Node.InterBroker}
	risks := observe.RiskReporter{Logger: b.logger}
	lines := observe.LineReporter{Logger: b.logger, Static: b.o.Static, Node: b.o.Node, ReadController: b.readControllerSettings}
	for round := 0; clock.Select(ctx, b.clock, alarm.C, nil, nil) != nil; alarm.Set(reportInterval) {
		s := b.metalog.Stats()
		risks.CheckVote(b.o.Node.Controller && s.Role == kraft.Follower && !s.Voter)
		// The image of a node that has not joined yet may lack stored values.
		if leader := b.metalog.Leader(); leader.ID != kraft.None && (!b.o.Node.Broker || b.running()) {
			lines.Check(ctx, b.image(), leader)
		}
		if !b.o.Node.Broker {
			continue
		}
		stalls.Check(b.replicas, b.clock.Now())
		if round++; round%riskRounds == 1 {
			risks.CheckPartitions(b.replicas, b.image(), b.clock.Now())
		}
		img := b.quorum.Images().Image()
		if self, ok := img.Broker(b.o.Node.NodeID); ok {
			addresses.Report(self, img.Brokers())
		}
		b.withdrawUnclean(ctx)
	}
}

func (b *Broker) withdrawUnclean(ctx context.Context) {
	wait, cancel := clock.WithTimeout(ctx, b.clock, reportInterval)
	defer cancel()
	if err := b.lifecycle.WithdrawUnclean(wait, b.o.Static); err != nil && ctx.Err() == nil {
		b.logger.Warn("cannot turn unclean leader elections off, as this broker's file asks; retrying", "err", err)
	}
}
