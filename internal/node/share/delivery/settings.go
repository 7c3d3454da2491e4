package delivery

import (
	"strings"
	"time"

	"weir/internal/common/config"
)

// WithSettings returns o with the configured settings that apply to all share groups.
func (o Options) WithSettings(s *config.Static) Options {
	o.MaxSessions = int(s.Int("group.share.max.share.sessions"))
	return o
}

// offsetReset is where a share group starts in a partition that it has no state for.
type offsetReset int8

// The values of share.auto.offset.reset.
const (
	resetLatest offsetReset = iota
	resetEarliest
	resetByDuration
)

// groupSettings holds the settings of one share group.
type groupSettings struct {
	LockDuration  time.Duration // share.record.lock.duration.ms
	Heartbeat     time.Duration // share.heartbeat.interval.ms
	DeliveryLimit int16         // share.delivery.count.limit; 0 if nobody has set it
	MaxLocks      int           // share.partition.max.record.locks
	RenewEnabled  bool          // share.renew.acknowledge.enable
	ReadCommitted bool          // share.isolation.level
	Reset         offsetReset   // share.auto.offset.reset
	Queue         string        // errors.deadletterqueue.topic.name
	CopyRecords   bool          // errors.deadletterqueue.copy.record.enable
	ResetAge      time.Duration // with resetByDuration: the age of the oldest record to deliver
}

func groupSettingsOf(c config.Group) groupSettings {
	g := groupSettings{
		LockDuration:  c.Millis("share.record.lock.duration.ms"),
		Heartbeat:     c.Millis("share.heartbeat.interval.ms"),
		MaxLocks:      int(c.Int("share.partition.max.record.locks")),
		RenewEnabled:  c.Bool("share.renew.acknowledge.enable"),
		ReadCommitted: c.String(config.KeyShareIsolation) == "read_committed",
		Queue:         strings.TrimSpace(c.String(queueKey)),
		CopyRecords:   c.Bool("errors.deadletterqueue.copy.record.enable"),
	}
	if c.HasValue(config.KeyShareDeliveries) {
		g.DeliveryLimit = int16(c.Int(config.KeyShareDeliveries))
	}
	reset := c.String(config.KeyShareReset)
	if text, ok := strings.CutPrefix(reset, "by_duration:"); ok {
		g.Reset = resetByDuration
		g.ResetAge, _ = config.ParseISODuration(text) // c returns only valid values
	} else if reset == "earliest" {
		g.Reset = resetEarliest
	}
	return g
}
