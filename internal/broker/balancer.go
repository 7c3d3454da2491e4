package broker

import (
	"weir/internal/config"
	"weir/internal/metadata/controller"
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
