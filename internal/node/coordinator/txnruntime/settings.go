package txnruntime

import (
	"cmp"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/node/coordinator/txn"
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
	o.EndingBackoff = s.Millis("add.partitions.to.txn.retry.backoff.ms")
	o.EndingWait = s.Millis("add.partitions.to.txn.retry.backoff.max.ms")
	if o.EndingWait == kafkaEndingWait {
		o.EndingWait = defaultEndingWait
	}
	o.EndingWait = min(o.EndingWait, o.Timeout)
	return o
}

// memoryDivisor gives the default limit as a part of the node's memory.
const memoryDivisor = 80

// NewPool registers the limit on the transactional ids of a node with that much memory.
func NewPool(set *limit.Set, s *config.Static, memory int64) *limit.Pool {
	return limit.NewPool(set, limit.Spec{
		Name: "transactional_id_bytes", Max: cmp.Or(s.Long("weir.transactional.ids.max.bytes"), memory/memoryDivisor),
		Setting: "weir.transactional.ids.max.bytes or transactional.id.expiration.ms", Effect: "clients that keep creating transactional ids are refused",
	})
}
