package mirror

// FollowsSource reports whether a link manages this topic config of its mirrors.
func FollowsSource(key string) bool {
	switch key {
	case "cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms",
		"min.cleanable.dirty.ratio", "segment.bytes", "segment.ms", "segment.jitter.ms", "max.message.bytes",
		"compression.type", "compression.gzip.level", "compression.lz4.level", "compression.zstd.level",
		"message.timestamp.type", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms":
		return true
	}
	return false
}
