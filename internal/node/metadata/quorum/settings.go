package quorum

import (
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
)

// WithSettings returns o with the configured settings. Set Join before.
func (o Options) WithSettings(s *config.Static) Options {
	o.RequestTimeout = s.Millis("controller.quorum.request.timeout.ms")
	o.SnapshotBytes = s.Long("metadata.log.max.record.bytes.between.snapshots")
	o.SnapshotInterval = s.Millis("metadata.log.max.snapshot.interval.ms")
	if o.Join != nil {
		join := *o.Join
		join.Auto, join.Every = s.Bool("controller.quorum.auto.join.enable"), s.Millis("controller.quorum.fetch.timeout.ms")
		o.Join = &join
	}
	return o
}

// WithSettings returns o with the configured voters, bootstrap servers and timeout.
func (o TransportOptions) WithSettings(s *config.Static, n *config.Node) TransportOptions {
	o.Static, o.Bootstrap = ids(StaticVoters(n)), bootstrapServers(n)
	o.RequestTimeout = s.Millis("controller.quorum.request.timeout.ms")
	return o
}

// StaticVoters is controller.quorum.voters.
func StaticVoters(n *config.Node) []kraft.Voter {
	var out []kraft.Voter
	for _, v := range n.QuorumVoters {
		out = append(out, kraft.Voter{
			Replica:   kraft.Replica{ID: v.ID},
			Endpoints: []kraft.Endpoint{{Name: n.ControllerListeners[0], Host: v.Host, Port: uint16(v.Port)}},
		})
	}
	return out
}

func ids(voters []kraft.Voter) []int32 {
	var out []int32
	for _, v := range voters {
		out = append(out, v.ID)
	}
	return out
}

// bootstrapServers is controller.quorum.bootstrap.servers without this node's own
// address: there is nothing to learn from oneself.
func bootstrapServers(n *config.Node) []string {
	var out []string
	for _, a := range n.QuorumBootstrap {
		own := slices.ContainsFunc(n.ControllerAddresses, func(l config.Listener) bool { return l.Host == a.Host && l.Port == a.Port })
		if !own {
			out = append(out, a.String())
		}
	}
	return out
}

// MaxClockSkewMs returns the tolerance of the clock guard, which may change while the node runs.
func MaxClockSkewMs(c *config.Effective) int64 { return c.Long(clockguard.MaxSkewKey) }

// WithCoreSettings returns o with the configured settings of the controller.
func WithCoreSettings(o controller.Options, s *config.Static) controller.Options {
	o.SessionTimeoutMs, o.FastDetection = s.Long("broker.session.timeout.ms"), s.FastDetection("broker.session.timeout.ms")
	o.NoOpIntervalMs, o.RecoveryTimeoutMs = s.Long("metadata.max.idle.interval.ms"), s.Long("weir.unclean.recovery.timeout.ms")
	o.UncleanIntervalMs, o.RebalanceIntervalMs, o.RebalanceAfterReturnMs = uncleanEvery(s), rebalanceEvery(s), 10_000
	o.AddressWaitMs, o.NewHostWaitMs = s.AddressWait().Milliseconds(), s.DNSWait().Milliseconds()
	o.DefaultPartitions = s.Int("num.partitions")
	o.DefaultReplicationFactor = int16(s.FixedOr("default.replication.factor", 0))
	o.Grow = s.Bool("weir.internal.topics.auto.raise")
	if s.Automatic("min.insync.replicas") {
		o.BootstrapMinISR = meaning.BuiltInMinISR
	}
	o.RecoveredAfterMs = 30_000
	o.NoTopicDeletion = !s.Bool("delete.topic.enable")
	o.Balancer, o.Config = balancerOptions(s), NewConfigRules(s)
	o.Tokens.Secret, o.Tokens.MaxLifetimeMs = s.String("delegation.token.secret.key"), s.Long("delegation.token.max.lifetime.ms")
	o.Tokens.ExpiryMs = s.Long("delegation.token.expiry.time.ms")
	o.Tokens.CheckIntervalMs = s.Long("delegation.token.expiry.check.interval.ms")
	return o
}

func uncleanEvery(s *config.Static) int64 {
	return s.Millis("unclean.leader.election.interval.ms").Milliseconds()
}

func rebalanceEvery(s *config.Static) int64 {
	if !s.Bool("auto.leader.rebalance.enable") {
		return 0
	}
	return clock.Duration(s.Long("leader.imbalance.check.interval.seconds"), time.Second).Milliseconds()
}

// minStallMs outlasts a fetcher's timeouts and retries.
const minStallMs = 60_000

func balancerOptions(s *config.Static) controller.BalancerOptions {
	return controller.BalancerOptions{
		Enabled:    s.Bool("weir.auto.balance.enable"),
		IntervalMs: 1000,
		SettleMs:   s.Millis("weir.auto.balance.delay.ms").Milliseconds(),
		DeadMs:     s.Long("weir.auto.balance.dead.broker.timeout.ms"),
		Rate:       s.Long("weir.auto.balance.bytes.per.second"),
		StallMs:    max(s.Millis("weir.auto.balance.delay.ms").Milliseconds(), minStallMs),
	}
}

// ListFileFeatures returns the features by which both roles tell the active controller about their node's file.
func ListFileFeatures(s *config.Static) []image.FeatureRange {
	if !s.Automatic("min.insync.replicas") {
		return nil
	}
	return []image.FeatureRange{controller.UnsetMinimumFeature()}
}
