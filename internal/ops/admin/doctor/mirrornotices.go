package doctor

import "weir/internal/common/base/notice"

var mirrorNoticeRules = []noticeRule{
	{
		kind: notice.MirrorSourceFailing, severity: Risk, title: "the link %s cannot fetch from its source",
		effect: "its mirror topics fall behind, and a failover would lose what they lack",
		fix:    "bring the source back, or correct the link's address, credentials or permissions",
		refine: refineLinkFailure,
	},
	{
		kind: notice.MirrorLinkFailing, severity: Risk, title: "the link %s cannot copy topics, configs, groups or ACLs",
		effect: "after a failover they would be missing or out of date",
		fix:    "remove the cause that is named",
		refine: refineLinkFailure,
	},
	{
		kind: notice.MirrorTopicConflict, severity: Risk, title: "%s exists already, so it is not mirrored",
		effect: "this cluster has no copy of the source's topic with that name",
		fix:    "exclude it from the link; delete it here only if nobody needs its records, and the link does not point the wrong way",
		refine: refineConflict,
	},
	{
		kind: notice.MirrorPartitionStopped, severity: Risk, state: true, title: "mirroring of a partition of %s has stopped",
		effect: "it gets no more records from the source",
		fix:    "remove the cause that is named; this cluster may have the only copy of some records",
		refine: refineStoppedMirror,
	},
	{
		kind: notice.MirrorGapSkipped, title: "the mirror %s lacks records that its source has deleted",
		effect: "its consumers skip those offsets",
		fix:    "keep records on the source for longer than the mirror may lag",
	},
	{
		kind: notice.MirrorRecordsDropped, title: "%s dropped records to become a mirror",
		effect: "the other cluster never got them, and consumers no longer see them",
		fix:    "produce them again from the copy that is named, if they are needed",
	},
	{
		kind: notice.MirrorWriteRefused, title: "a producer was refused by the mirror topic %s",
		effect: "its records are not written",
		fix:    "send it to the source or end the mirror; if the mirror has ended, restart the producer",
	},
}
