package doctor

import (
	"slices"

	"weir/internal/common/base/notice"
	"weir/internal/node/storage/salvage"
)

var lossRules = []noticeRule{
	{
		kind: notice.RecordsLost, severity: Risk, lasting: true, together: true, title: "records are lost in %s",
		effect: "a replica that lacked files became the leader, as no other had more",
		fix: "if the old log directories still exist, stop the producers and all brokers of the partition, list those directories in log.dirs " +
			"instead of the new ones, and start the brokers; what was written since stays in the new ones, where weir dump-log prints it",
		refine: func(c *Cluster, n Notice, f *Finding) bool {
			if c.lostOnlyPrefixes() {
				f.Why = "the oldest segment files were removed from the replica that became the leader; " +
					n.evidence(false)
				f.Cures[0].What = "if that was intended, do nothing; next time, free space with weir topic trim"
			}
			f.Cures = append(f.Cures, Cure{What: "otherwise produce the records again; weir dump-log prints those of a backup"})
			return true
		},
	},
	{
		kind: notice.ReplicasSkipped, lasting: true, together: true, title: "an unclean election may have lost records of %s",
		effect: "the absent replicas may hold records that the new leader lacks",
		fix:    "start the absent brokers with their disks: they keep a copy of such records, which weir doctor then lists",
		refine: lacksKnownLoss,
	},
	{
		kind: notice.TailUnverified, lasting: true, together: true, title: "the newest records of %s may be lost",
		effect: "no replica could show that its log was complete, as after a power cut, a lost disk or a restore; " +
			"a transaction that was open then may have committed without its last records",
		fix: "compare the last records with what the producers sent",
		refine: func(c *Cluster, n Notice, f *Finding) bool {
			_, skipped := c.Notices[notice.ReplicasSkipped][n.Subject]
			repeats := skipped && n.Count == 0 // a later leader has only recalled that election
			nameUnflushed(c, n.Subject, f)
			return !repeats && lacksKnownLoss(c, n, f)
		},
	},
	{
		kind: notice.SegmentMissing, severity: Risk, lasting: true, together: true, title: "a segment file of %s was removed or replaced",
		effect: "the broker can serve those records only while it has the file open",
		fix: "before the broker restarts, save what weir consume still reads; stop whatever removes files from log.dirs, " +
			`and follow "Repair" in docs/operate/recovery.md`,
	},
	{
		kind: notice.RepairLacksSpace, severity: Risk, state: true, together: true,
		title:  "a replica of %s lacks records, and has no space to fetch them again",
		effect: "those records are lost if this replica has to lead while the intact ones are down",
		fix: "free space on that broker, for example by deleting stray folders; " +
			"if the oldest records are not needed, remove them from all replicas with weir topic trim",
	},
	{
		kind: notice.StateTopicDeleted, severity: Risk, state: true, title: "%s was deleted", // every broker reports it, so its count means nothing
		effect: "the groups' offsets or the transactions that it held are lost",
		fix:    "set the groups' offsets again, and restart transactional producers; the log line with action=delete_topic names the client",
	},
}

// lacksKnownLoss reports whether no other finding says what a notice's topic has lost.
func lacksKnownLoss(c *Cluster, n Notice, _ *Finding) bool {
	for _, kind := range []notice.Kind{notice.RecordsLost, notice.RemoteTailLost, notice.ReplicaPromoted} {
		if _, known := c.Notices[kind][n.Subject]; known {
			return false
		}
	}
	return !c.hasTruncated(func(x salvage.Copy) bool { return x.Topic == n.Subject && x.Committed > 0 })
}

// lostOnlyPrefixes looks at all topics, because their losses share one finding.
func (c *Cluster) lostOnlyPrefixes() bool {
	for _, n := range c.Notices[notice.RecordsLost] {
		if n.Details["local_start"] == "" {
			return false
		}
	}
	return true
}

func (c *Cluster) hasTruncated(matches func(salvage.Copy) bool) bool {
	return slices.ContainsFunc(c.Brokers, func(b Broker) bool { return slices.ContainsFunc(b.Truncated.Copies, matches) })
}
