package config

import (
	"strconv"

	"weir/internal/common/base/meaning"
)

// KeyFastDetection turns early verdicts on failures on or off.
const KeyFastDetection = "weir.fast.failure.detection.enable"

const (
	keyFetchers = "num.replica.fetchers"
	keyCleaners = "log.cleaner.threads"
	keyMinISR   = "min.insync.replicas"
)

// automaticKeys are the keys whose value Weir chooses unless the operator sets it, even to its default. Add none: files copied
// from Apache Kafka state many defaults, and would turn the feature off unnoticed.
var automaticKeys = []string{
	"broker.session.timeout.ms", "broker.heartbeat.interval.ms", "controller.quorum.fetch.timeout.ms", "replica.lag.time.max.ms",
	"weir.disk.timeout.ms",
	keyFetchers, "replica.fetch.max.bytes", "replica.fetch.response.max.bytes",
	keyCleaners, "log.cleaner.dedupe.buffer.size", "log.cleaner.io.buffer.size",
	"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "share.coordinator.state.topic.replication.factor",
	"num.partitions", "default.replication.factor",
	keyMinISR, "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr",
}

func resolveAutomatic(set func(key string) (string, bool)) map[string]bool {
	automatic := map[string]bool{}
	for _, key := range automaticKeys {
		_, fixed := set(key)
		automatic[key] = !fixed
	}
	// An operator who has sized the workers' memory has sized it for the configured number of them.
	automatic[keyFetchers] = automatic[keyFetchers] && automatic["replica.fetch.response.max.bytes"]
	automatic[keyCleaners] = automatic[keyCleaners] && automatic["log.cleaner.dedupe.buffer.size"]
	return automatic
}

// Automatic reports whether the operator has left the value of one of automaticKeys to Weir.
func (r resolved) Automatic(key string) bool {
	automatic, listed := r.automatic[key]
	if !listed {
		panic("BUG: no automatic value for " + key)
	}
	return automatic
}

// FixedOr returns the value of an integer key if the operator has fixed it, and otherwise automatic.
func (r resolved) FixedOr(key string, automatic int32) int32 {
	if r.Automatic(key) {
		return automatic
	}
	return r.Int(key)
}

// DefaultReplicas is the replication factor of a topic for which nobody has chosen one. It is the least with which a
// partition can lose a replica and still have the built-in min.insync.replicas.
const DefaultReplicas = 3

// MinISRToStore returns the min.insync.replicas that a key of the file gives a new cluster or a new internal topic.
func (s *Static) MinISRToStore(key string) string {
	if s.Automatic(key) {
		return meaning.BuiltInMinISR
	}
	return strconv.Itoa(int(s.Int(key)))
}

// FastDetection reports whether a failure may be detected before the timeout in key expires.
func (s *Static) FastDetection(key string) bool { return s.Automatic(key) && s.Bool(KeyFastDetection) }

// Cleaners returns the number of cleaner threads on a broker with that many cores.
func (e *Effective) Cleaners(cores int) int {
	const coresPerCleaner, most = 4, 8
	return int(e.FixedOr(keyCleaners, int32(min(max(cores/coresPerCleaner, 1), most))))
}

// showsCleaners reports whether log.cleaner.threads is the number of cleaners in use.
func (e *Effective) showsCleaners(cores int) bool {
	return e.Cleaners(cores) == int(e.Int(keyCleaners))
}
