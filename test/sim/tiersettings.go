package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/config"
)

const (
	// tieredEvery says which seeds are tiered runs: its multiples.
	tieredEvery = 16
	storeMs     = 200 // timeout of a request to the store
	leaseTerm   = time.Second

	deleteOnDisableKey = "remote.log.delete.on.disable"
)

// TierSettings is what a seed decides for a tiered run.
type TierSettings struct {
	LocalBytes  int64 // local.retention.bytes; 0: LocalMs applies
	LocalMs     int64
	StartsLocal bool // tiering is turned on when the topics have records already
	SkipCopied  bool // an empty follower skips all that is uploaded (KIP-1023)
	LocalLayout bool // LocalTieredStorage's, and not Aiven's
	Compress    bool
	ChunkBytes  int64
	CacheBytes  int64
	Workers     int
	LatencyMs   int
	FailPercent int       // of the requests to the store, outside its outages
	Outage      storeFate // of the store for all nodes, once the other faults have ended
}

// tierMode is how a topic uses the remote tier.
type tierMode string

const (
	tieringOn       tierMode = "on"
	tieringReadOnly tierMode = "read-only"
	tieringOff      tierMode = "off"
)

// drawTiered makes a storage run whose topics are tiered unless they are compacted.
func drawTiered(d *rng.Source) Settings {
	s := drawStorage(d)
	s.Tiered, s.SegmentBytes, s.Nodes = true, oneOf(d, 500, 900, 1500), oneOf(d, 3, 3, 4)
	s.Balance = s.Nodes > voters && d.IntN(2) == 0
	s.Ending = oneOf(d, "", "", endTopic, endTiering)
	s.Tier = TierSettings{
		LocalBytes: oneOf[int64](d, 0, 1, 1000), LocalMs: oneOf[int64](d, 100, 400), SkipCopied: d.IntN(3) == 0,
		LocalLayout: d.IntN(4) == 0, ChunkBytes: oneOf[int64](d, 200, 1<<20), CacheBytes: oneOf[int64](d, 8<<10, 1<<20),
		Workers: oneOf(d, 1, 4), LatencyMs: oneOf(d, 1, 4, 8), FailPercent: oneOf(d, 0, 0, 3, 10),
		Outage: oneOf(d, storeWorks, storeWorks, storeWorks, storeWorks, storeHangs, storeRefuses),
	}
	s.Tier.Compress = !s.Tier.LocalLayout && d.IntN(8) == 0
	kinds := []topicKind{txnTopic, txnTopic, agedTopic, agedTxnTopic, sizedTopic, sizedTxnTopic, lossyTopic, lossyTopic}
	s.Logs.Topics = []topicKind{oneOf(d, kinds...)}
	if k := oneOf(d, append(kinds, compactTxnTopic)...); d.IntN(4) == 0 && k != s.Logs.Topics[0] {
		s.Logs.Topics = append(s.Logs.Topics, k)
		s.Logs.Hazards = append(s.Logs.Hazards, topicHazard)
	}
	s.Logs.Topics = append(s.Logs.Topics, copiesTopic)
	s.Logs.Hazards = append(s.Logs.Hazards, slices.Repeat([]hazard{storeHazard}, oneOf(d, 0, 1, 1, 2))...)
	if d.IntN(4) == 0 {
		s.Logs.Hazards, s.Tier.StartsLocal = append(s.Logs.Hazards, settingsHazard), d.IntN(3) == 0
	}
	return s
}

// tiers reports whether the run keeps a topic in both tiers.
func (s Settings) tiers(k topicKind) bool {
	return s.Tiered && k != copiesTopic && !s.policy(k).compacted
}

// tierConfigs returns the keys and values that put a topic into a mode.
func (s Settings) tierConfigs(mode tierMode) [][2]string {
	const asRetention = -2
	bytes, ms := int64(asRetention), int64(asRetention)
	if mode == tieringOn && s.Tier.LocalBytes > 0 {
		bytes = s.Tier.LocalBytes
	} else if mode == tieringOn {
		ms = s.Tier.LocalMs
	}
	return [][2]string{
		{config.TieredKey, strconv.FormatBool(mode != tieringOff)},
		{"remote.log.copy.disable", strconv.FormatBool(mode == tieringReadOnly)},
		{deleteOnDisableKey, strconv.FormatBool(mode == tieringOff)},
		{"local.retention.bytes", fmt.Sprint(bytes)},
		{"local.retention.ms", fmt.Sprint(ms)},
	}
}

// properties returns the brokers' keys.
func (s TierSettings) properties() string {
	return fmt.Sprintf(`remote.log.storage.system.enable=true
weir.remote.storage.url=file:///bucket
rlmm.config.remote.log.metadata.topic.num.partitions=1
remote.log.manager.task.interval.ms=300
remote.log.manager.task.retry.backoff.ms=60
remote.log.manager.task.retry.backoff.max.ms=300
follower.fetch.last.tiered.offset.enable=%t
remote.log.manager.copier.thread.pool.size=%d
remote.log.manager.expiration.thread.pool.size=%[2]d
remote.log.reader.threads=%[2]d
remote.fetch.max.wait.ms=%d
`, s.SkipCopied, s.Workers, storeMs)
}

// Total retention in a tiered run leaves room for several remote segments.
const (
	tieredRetention      = 2 * time.Second
	tieredRetentionBytes = 7000
)
