package txns

import (
	"weir/internal/config"
	"weir/internal/coordinator/txn"
)

// WithSettings returns o with the configured settings.
func (o Options) WithSettings(s *config.Static) Options {
	o.Config = &txn.Config{
		MaxTimeout:  s.Millis("transaction.max.timeout.ms"),
		AbortEvery:  s.Millis("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
		Expiration:  s.Millis("transactional.id.expiration.ms"),
		ExpireEvery: s.Millis("transaction.remove.expired.transaction.cleanup.interval.ms"),
	}
	o.Partitions, o.LoadBuffer = s.Int("transaction.state.log.num.partitions"), int(s.Int("transaction.state.log.load.buffer.size"))
	o.Timeout = s.Millis("request.timeout.ms")
	return o
}
