package doctor

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"weir/internal/common/base/notice"
)

// repeated is the count from which an event that is normal in a restart or a rebalance is reported.
const repeated = 3

const missingTopicCommitFix = "the topic or partition did not exist then; " +
	"if it was deleted, stop the group's members until it is back"

var groupRules = []noticeRule{
	{
		kind: notice.GroupFull, severity: Risk, title: "group %s refuses members because it is full", effect: "they get no records",
		fix: "run fewer members, or raise the setting on all brokers and restart them",
	},
	{
		kind: notice.GroupSessionTimeout, severity: Risk, title: "group %s refuses a member's session timeout", effect: "the member cannot join",
		fix: "set the client's session.timeout.ms between the brokers' group.min.session.timeout.ms and group.max.session.timeout.ms",
	},
	{
		kind: notice.GroupProtocolMismatch, severity: Risk, title: "group %s refuses a member that does not fit it", effect: "the member cannot join",
		fix: "give each application its own group id, and all members of a group a common assignor and the same topology", refine: refineMismatch,
	},
	{
		kind: notice.GroupPatternInvalid, severity: Risk, title: "group %s refuses a member's topic pattern", effect: "the member gets no topics by it",
		fix: "correct or simplify the pattern, which must have RE2 syntax; weir consumer-groups --validate-regex checks it",
	},
	{
		kind: notice.GroupRequestRefused, severity: Risk, title: "group %s refuses a member's request as invalid or too large", effect: "the member cannot work",
		fix: "if the group's state is too large, subscribe to fewer topics or raise max.message.bytes of " + offsetsTopic + "; otherwise upgrade the client",
	},
	{
		// A Java client stops when it is fenced, so it happens only once.
		kind: notice.GroupMemberFenced, severity: Risk, riskFrom: repeated, title: "two members of group %s have the same group.instance.id",
		effect: "one of them is fenced or cannot join", fix: "give each process its own group.instance.id, and stop the old process before its successor starts",
	},
	{
		kind: notice.GroupMemberSlow, title: "a member of group %s does not poll in time",
		effect: "it loses its partitions, and what it has not committed is processed again",
		fix:    "lower the client's max.poll.records, or raise its max.poll.interval.ms",
	},
	{
		kind: notice.GroupMemberExpired, least: repeated, title: "members of group %s time out",
		effect: "their partitions are not read until the session timeout ends",
		fix:    "check the members for crashes, pauses and network faults, and close consumers before the process exits",
	},
	{
		kind: notice.GroupRebalancing, title: "group %s rebalances again and again", effect: "each time its members pause or move partitions",
		fix: "find the member that restarts or changes its subscription; " +
			"with group.instance.id a restart causes no rebalance",
		refine: refineRebalancing,
	},
	{
		kind: notice.GroupCommitRefused, least: repeated, title: "commits of group %s are refused", effect: "its records are processed again",
		fix: "do not use the id of an active group with assign(), commit before max.poll.interval.ms ends, " +
			"and keep the metadata within offset.metadata.max.bytes",
		fixByError: map[string]string{
			"UNKNOWN_TOPIC_OR_PARTITION": missingTopicCommitFix, "UNKNOWN_TOPIC_ID": missingTopicCommitFix,
		},
	},
	{
		kind: notice.GroupOffsetsExpiring, state: true, title: "the offsets of group %s expire soon, and it has unread records",
		effect: "it then starts where auto.offset.reset says, and skips or repeats records",
		fix:    "start the group before then, or raise the setting on all brokers and restart them",
		refine: refineExpiring,
	},
	{
		kind: notice.GroupPositionLowered, title: "group %s had read records that a power cut or an unclean election took",
		effect: "it continues with the first record that was written afterwards",
		fix:    "produce those records again if you need them; " + flushAdvice,
	},
	{
		kind: notice.GroupPositionKept, lasting: true, severity: Risk,
		title:  "group %s has probably skipped the first records of a recreated topic",
		effect: "a consumer has kept its position in the deleted topic",
		fix: "stop the group, and move it to the topic's start with weir group seek; " +
			"stop it too before you delete a topic again",
	},
	{
		kind: notice.GroupOffsetsExpired, lasting: true, title: "the offsets of group %s have expired",
		effect: "it starts where auto.offset.reset says, and skips or repeats records",
		fix: "if it is still used, set its position with weir group seek before it starts, " +
			"and raise the setting, so that its offsets outlast its longest pause",
	},
	{
		kind: notice.ShareDeliveryLimit, lasting: true, title: "share group %s has given up records",
		effect: "they reached the delivery limit, and are not delivered again",
		fix:    "find out why its members release them or let their locks expire; the records stay in the topic, where a consumer can read them",
	},
	{
		kind: notice.ShareRecordFails, severity: Risk, title: "a record holds up a partition of share group %s",
		effect: "it is delivered again and again, and the partition pauses after share.partition.max.record.locks more",
		fix: "find out why the members release it or let its lock expire; to pass over such records, reject them, " +
			"or set the group's errors.deadletterqueue.topic.name or share.delivery.count.limit",
	},
	{
		kind: notice.ShareLocksExpired, least: repeated, title: "share group %s lets its locks expire",
		effect: "the records are delivered again, which counts towards any delivery limit",
		fix:    "lower the client's max.poll.records, or raise the group's share.record.lock.duration.ms",
	},
	{
		kind: notice.ShareRecordsSkipped, lasting: true, title: "share group %s has skipped deleted records",
		effect: "they were deleted before it had finished them", fix: "add members, or keep the topic's records longer",
	},
	{
		kind: notice.DeadLettersWaiting, title: "share group %s cannot write to its dead-letter queue",
		effect: "the records wait and hold the start offset back, so their partition pauses after share.partition.max.record.locks more",
		fix:    "remove the cause; to drop the records instead, delete the group's errors.deadletterqueue.topic.name",
	},
	{
		kind: notice.DeadLettersDropped, lasting: true, title: "share group %s has dropped dead letters",
		effect: "these rejected or exhausted records may be missing from its dead-letter queue",
		fix:    "read them from their topic with a consumer, from the offset that is named",
	},
	{
		kind: notice.DeadLettersEmpty, lasting: true, title: "share group %s has written dead letters without their content",
		effect: "they have only the headers that name the original record",
		fix:    "raise the queue's max.message.bytes, or keep the source topic's records longer",
	},
	{
		kind: notice.DeadLettersDisabled, title: "share group %s has a dead-letter queue that is not used",
		effect: "its rejected and exhausted records are given up", fix: "run weir features upgrade --feature share.version=2",
	},
}

func (c *Cluster) group(id string) (Group, bool) {
	i, ok := slices.BinarySearchFunc(c.Groups, id, func(g Group, id string) int { return cmp.Compare(g.ID, id) })
	if !ok {
		return Group{}, false
	}
	return c.Groups[i], true
}

// refineMismatch leaves a streams group's missing or unfit topics to the finding that names them, and drops them once they are fixed.
func refineMismatch(c *Cluster, n Notice, f *Finding) bool {
	if e := n.Details["error"]; e != "MISSING_SOURCE_TOPICS" && e != "INCORRECTLY_PARTITIONED_TOPICS" {
		return true
	}
	f.Cures = []Cure{{What: "run weir doctor without --quick, which names the topics"}}
	g, ok := c.group(n.Subject)
	return ok && g.State == notReady && g.Before == nil
}

func refineExpiring(c *Cluster, n Notice, f *Finding) bool {
	g, ok := c.group(n.Subject)
	if !ok || len(g.Members) > 0 {
		return false
	}
	unread := int64(0)
	for p, at := range g.Positions {
		if at.Offset >= 0 {
			unread += c.backlog(g.Status, p)
		}
	}
	f.Why = fmt.Sprintf("it has no members and a lag of %d; ", unread) + f.Why
	// The rows do not name their group, so each group needs its own file. A later run that finds nothing must not empty it.
	file := "offsets-" + url.QueryEscape(g.ID) + ".csv"
	save := "weir consumer-groups %s --reset-offsets --group=%s --all-topics --to-current --dry-run --export >> " + strings.ReplaceAll(file, "%", "%%")
	f.Cures = append(f.Cures, Cure{
		What:    "or save the offsets, and restore them before it starts with --reset-offsets --from-file " + file + " --execute",
		Command: command(save, c.ConnectFlags, g.ID),
	})
	f.Cures = append(f.Cures, c.deleteIfAbandoned(g)...)
	return unread > 0
}
