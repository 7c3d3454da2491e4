package manager

import (
	"context"
	"log/slog"
	"math"
	"strconv"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/common/base/rng"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
)

// Archive keeps segments in a store; *archive.Archive. A call that fails may still take effect.
type Archive interface {
	Copy(ctx context.Context, s *tier.Segment, d archive.Data) (archive.Copied, error)
	Delete(ctx context.Context, s *tier.Segment) error
	Has(ctx context.Context, s *tier.Segment) (bool, error)
	Probe(ctx context.Context) error
	HasLease(ctx context.Context, cluster string, broker int32) (bool, error)
	PutLease(ctx context.Context, l archive.Lease) error
	ReadLeases(ctx context.Context) ([]archive.Lease, error)
	CheckKeyPair(ctx context.Context, cluster string, earlier func() []*tier.Segment) error
}

// Options configure a Manager. WithSettings fills in the numbers.
type Options struct {
	ClusterID string

	NodeID  int32
	Archive Archive
	Store   string // names the store in notices
	Clock   clock.Clock
	Rand    *rng.Source
	Logger  *slog.Logger
	Buffers *batch.Pool
	Config  func() *config.Effective
	Connect func(broker int32, clientID string) coordinator.Node
	// CreateTopic asks for the metadata topic, without waiting.
	CreateTopic func()
	// CatchUp returns when Apply has seen everything that the controller had committed before the call.
	CatchUp func(ctx context.Context) error
	// DeletionTime returns the wall time by which segments expire.
	DeletionTime func() time.Time
	// DeleteDelay returns how long the objects of a deleted topic stay.
	DeleteDelay func() time.Duration

	// Partitions is the configured number of metadata partitions. See feeds.
	Partitions int32

	Tick           time.Duration // how often the times below are compared with the clock
	Interval       time.Duration // how often a log's active segment is looked at, at most
	Backoff        time.Duration // after a first failure
	MaxBackoff     time.Duration
	Jitter         float64       // the random share of a backoff
	RequestTimeout time.Duration // of a request to a broker
	FetchWait      time.Duration
	StoreTimeout   time.Duration // of a deletion or probe, and of an upload that makes no progress
	// Grace is how long another task or broker may still act on a segment that looks abandoned.
	Grace time.Duration
	// LeaseTerm is how long another cluster's lease must stay unchanged to expire.
	LeaseTerm time.Duration
}

// WithSettings returns o with the values of a node's configuration, which must have passed TopicOf.
func (o Options) WithSettings(s *config.Static) Options {
	ms := func(key string) time.Duration { return clock.Duration(s.Long(key), time.Millisecond) }
	o.Interval = ms("remote.log.manager.task.interval.ms")
	o.Backoff, o.MaxBackoff = ms("remote.log.manager.task.retry.backoff.ms"), ms("remote.log.manager.task.retry.backoff.max.ms")
	o.Jitter = s.Double("remote.log.manager.task.retry.jitter")
	o.Tick, o.FetchWait = min(o.Interval, 500*time.Millisecond), 500*time.Millisecond
	o.RequestTimeout, o.StoreTimeout, o.Grace = 5*time.Second, 2*time.Minute, time.Minute
	o.LeaseTerm = archive.LeaseTerm
	o.DeleteDelay = func() time.Duration {
		return clock.Duration(o.Config().Long("log.segment.delete.delay.ms"), time.Millisecond)
	}
	topic, _ := TopicOf(s)
	o.Partitions = topic.Partitions
	return o
}

// Topic is how the metadata topic is created.
type Topic struct {
	Partitions int32
	Replicas   int16 // 0: three, or as many brokers as there are
	Configs    map[string]string
}

// TopicOf reads the keys behind rlmm.config.
func TopicOf(s *config.Static) (t Topic, err error) {
	set := s.MetadataManagerSettings()
	number := func(name string, fallback, low, high int64) int64 {
		name = "remote.log.metadata.topic." + name
		text, ok := set[name]
		if !ok {
			return fallback
		}
		n, bad := strconv.ParseInt(text, 10, 64)
		if bad != nil || n < low || n > high {
			err = s.Refuse(s.String("remote.log.metadata.manager.impl.prefix")+name,
				"must be a number from "+strconv.FormatInt(low, 10)+" to "+strconv.FormatInt(high, 10))
			return fallback
		}
		return n
	}
	t.Partitions = int32(number("num.partitions", 50, 1, math.MaxInt32))
	t.Replicas = int16(number("replication.factor", 0, 1, math.MaxInt16))
	t.Configs = map[string]string{
		"cleanup.policy": "delete", config.TieredKey: "false",
		"retention.ms":        strconv.FormatInt(number("retention.ms", -1, -1, math.MaxInt64), 10),
		"min.insync.replicas": meaning.BuiltInMinISR,
	}
	if minISR := number("min.isr", 0, 1, math.MaxInt16); minISR > 0 {
		t.Configs["min.insync.replicas"] = strconv.FormatInt(minISR, 10)
	}
	if s.Long("log.retention.bytes") >= 0 {
		t.Configs["retention.bytes"] = "-1"
	}
	return t, err
}

// limits are the settings that can change while the broker runs.
type limits struct {
	copiers, purgers int
	bytesPerSecond   int64
}

func limitsOf(e *config.Effective) limits {
	return limits{
		copiers:        int(e.Int("remote.log.manager.copier.thread.pool.size")),
		purgers:        int(e.Int("remote.log.manager.expiration.thread.pool.size")),
		bytesPerSecond: e.Long("remote.log.manager.copy.max.bytes.per.second"),
	}
}

// retentionOf returns no limits unless the topic's settings are known and allow deletion.
func retentionOf(c *config.Topic) tier.Limits {
	if !c.CleanupDelete || c.CleanupSuspended || c.IsCopy {
		return tier.Limits{Ms: -1, Bytes: -1}
	}
	return tier.Limits{Ms: c.RetentionMs, Bytes: c.RetentionBytes}
}

// copies reports whether a topic's segments are to be copied. A broker's default can make a tiered topic a compacted one.
func copies(c *config.Topic) bool {
	return c.RemoteStorage && !c.RemoteCopyDisabled && !c.CleanupCompact
}
