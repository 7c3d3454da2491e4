package doctor

import "weir/internal/common/base/notice"

// slowedRules report a risk, because producers that write more than a disk sustains fall behind and time out.
var slowedRules = []noticeRule{{
	kind: notice.WritersSlowed, together: true, severity: Risk,
	title: "the disk of broker %s cannot sync so many partitions at this rate",
	effect: "it needs a sync for each active partition after about 40 MB of small writes, " +
		"so the heaviest topics are slowed to the rate that it sustains",
	fix: "use disks with more syncs per second, spread the partitions over more disks or brokers, " +
		"or write to fewer partitions at a time",
}}
