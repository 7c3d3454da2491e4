package probe

import (
	"weir/internal/addon/lag"
	"weir/internal/common/config"
)

// Policy is what the settings of a topic mean for its records.
type Policy struct {
	lag.Expiry
	Compacted bool
	Tiered    bool
}

// NewPolicy returns the policy that a broker's logs follow under a topic's settings.
func NewPolicy(topic string, c config.Topic) Policy {
	c.ProtectState(topic)
	deletes := c.CleanupDelete && !c.CleanupSuspended
	return Policy{
		Expiry: lag.Expiry{
			Known:   !c.IsCopy || !c.CleanupDelete, // a mirror loses its records when its source deletes them
			Deletes: deletes, Ms: c.RetentionMs, Bytes: c.RetentionBytes,
		},
		Compacted: c.CleanupCompact, Tiered: c.RemoteStorage,
	}
}
