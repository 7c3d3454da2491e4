package doctor

import (
	"strings"

	"weir/internal/common/base/notice"
)

const (
	timestampTypeKey = "message.timestamp.type"
	maxBatchKey      = "max.message.bytes"
)

var recordRules = []noticeRule{
	{
		kind: notice.InternalTopicMissing, severity: Risk, title: "%s cannot be created", effect: "the groups or transactions that need it cannot start",
		fix:    "start as many brokers as its replication factor asks for, or remove that key from server.properties and restart",
		refine: func(c *Cluster, n Notice, _ *Finding) bool { return c.latest().Topic(n.Subject) == nil },
	},
	{
		kind: notice.ReplicaPromoted, severity: Risk, lasting: true, title: "a partition of %s may have lost its newest records",
		effect: "its log was lost during a move between directories, and the unfinished copy took its place",
		fix:    "unless another replica had them, produce them again; if the old disk can be read, weir dump-log prints them",
	},
	{
		kind: notice.FutureTimestamps, state: true, title: "timestamps in the future delay the cleanup of %s",
		effect: "such a record keeps its segment and all later ones",
		fix: "correct the producer's clock or unit; " +
			"retention.bytes and weir topic trim remove the records whatever their time",
	},
	{
		kind: notice.TimestampRefused, title: "%s refuses records because of their timestamps", effect: "the producer gets INVALID_TIMESTAMP",
		fix: "correct the clock or the unit of the producer, or the broker's clock",
		refine: func(c *Cluster, n Notice, f *Finding) bool {
			f.Cures = append(f.Cures, c.stampOnArrival(n.Subject))
			return !c.stampsOnArrival(n.Subject)
		},
	},
	{
		kind: notice.RetentionBytesDeleted, title: "retention.bytes deletes recent records of %s",
		effect: "a consumer that pauses misses them, whatever retention.ms says", fix: "raise the topic's retention.bytes, which counts for each partition",
	},
	{
		kind: notice.RetentionBlocked, state: true, title: "retention or compaction of %s is held up", effect: "its logs keep growing",
		fix: "fix the finding about its open transaction or its in-sync replicas",
	},
	{
		kind: notice.BatchTooLarge, title: "%s refuses batches that are too large", effect: "the producer's records are not stored",
		fix: "send smaller or compressed batches, or raise the topic's " + maxBatchKey + ", which must stay below its segment.bytes",
		refine: func(_ *Cluster, n Notice, f *Finding) bool {
			if strings.HasPrefix(n.Details["setting"], maxDecompressedKey+"=") {
				f.Cures = []Cure{{What: "send smaller records, or raise the topic's " + maxDecompressedKey}}
			}
			return true
		},
	},
	{
		kind: notice.UnkeyedRecords, title: "%s is compacted, and gets records without a key", effect: "they are refused, or dropped by compaction",
		fix:    "give each record a key, or use a topic with cleanup.policy=delete",
		refine: func(c *Cluster, n Notice, _ *Finding) bool { return c.Topic(n.Subject).Cleanup.Compact },
	},
	{
		kind: notice.OffsetOutOfRange, title: "a consumer asked for an offset that %s does not have",
		effect: "it goes on where auto.offset.reset says, and skips or repeats records",
		fix:    "if it fell behind the log start, keep records longer or make it faster; auto.offset.reset=earliest skips the least",
	},
	{
		kind: notice.RemoteReadFailed, severity: Risk, riskFrom: repeated, title: "old records of %s cannot be read from remote storage",
		effect: "their consumers wait and retry; local records are still served",
		fix:    "remove the cause, such as a store that is down or refuses the broker's credentials",
	},
	{
		kind: notice.RemoteSegmentDamaged, severity: Risk, lasting: true, title: "a remote segment of %s is damaged or missing",
		effect: "consumers wait before records that no other segment holds; a damaged offset or time index only slows reads",
		fix: "if objects are missing, check first that the store's address has not changed and that its directory is mounted; " +
			"otherwise restore them from a copy or an older version in the bucket, or move consumers past the segment",
	},
	{
		kind: notice.ProducerStateLost, least: repeated, title: "%s refuses records that do not continue their producer's sequence",
		effect: "the producer retries, fails or aborts its transaction",
		fix:    "fix any error that the producer got before; if it pauses for longer than producer.id.expiration.ms, raise that",
		// A batch that a full disk has refused leaves a gap, which is not the producer's fault.
		refine: func(c *Cluster, _ Notice, _ *Finding) bool { return !c.hasFullDisk() },
	},
}

func (c *Cluster) stampsOnArrival(topic string) bool {
	return c.TopicSettings[topic][timestampTypeKey].Value == "LogAppendTime"
}

func (c *Cluster) stampOnArrival(topic string) Cure {
	return Cure{
		What: "or let the broker set the timestamps", Cost: "the producers' timestamps are replaced",
		Command: c.setTopic(topic, timestampTypeKey+"=LogAppendTime"),
	}
}
