package broker

import (
	"weir/internal/config"
	"weir/internal/metadata/controller"
	"weir/internal/metrics"
)

// minStallMs outlasts a fetcher's timeouts and retries.
const minStallMs = 60_000

func balancerOptions(s *config.Static) controller.BalancerOptions {
	return controller.BalancerOptions{
		Enabled:    s.Bool("weir.auto.balance.enable"),
		IntervalMs: 1000,
		SettleMs:   ms(s.Long("weir.auto.balance.delay.ms")).Milliseconds(),
		DeadMs:     s.Long("weir.auto.balance.dead.broker.timeout.ms"),
		Rate:       s.Long("weir.auto.balance.bytes.per.second"),
		StallMs:    max(ms(s.Long("weir.auto.balance.delay.ms")).Milliseconds(), minStallMs),
	}
}

func (b *Broker) observeBalancer(r *metrics.Registry) {
	r.Gauge("weir_balancer_remaining_moves", "Partitions that automatic balancing is moving or has yet to move.",
		func() float64 { return float64(b.quorum.BalancerStatus().Remaining) })
	r.Gauge("weir_balancer_stuck_partitions", "Partitions that automatic balancing cannot move off a dead broker.",
		func() float64 { return float64(b.quorum.BalancerStatus().Stuck) })
}
