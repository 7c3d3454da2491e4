package producer

import "weir/internal/config"

// ConfigOf returns the configured settings.
func ConfigOf(c *config.Effective) Config {
	return Config{ExpirationMs: c.Long("producer.id.expiration.ms"), MaxTxnTimeoutMs: c.Long("transaction.max.timeout.ms")}
}
