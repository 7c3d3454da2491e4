package producer

import (
	"cmp"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
)

// ConfigOf returns the configured settings.
func ConfigOf(c *config.Effective) Config {
	return Config{ExpirationMs: c.Long("producer.id.expiration.ms"), MaxTxnTimeoutMs: c.Long("transaction.max.timeout.ms")}
}

// memoryDivisor gives the default limit as a part of the node's memory.
const memoryDivisor = 20

// NewPool registers the limit on the producer ids of a node with that much memory.
func NewPool(set *limit.Set, s *config.Static, memory int64) *limit.Pool {
	return limit.NewPool(set, limit.Spec{
		Name: "producer_ids", Max: cmp.Or(s.Long("weir.producer.ids.max"), memory/memoryDivisor/entryBytes),
		Setting: "weir.producer.ids.max or producer.id.expiration.ms", Effect: "clients that keep opening producers are refused",
	})
}
