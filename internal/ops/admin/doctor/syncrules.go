package doctor

import "weir/internal/common/base/notice"

// syncRules give only advice, because a slow disk puts no record at risk.
var syncRules = []noticeRule{{
	kind: notice.SyncsSlow, together: true,
	title:  "producers wait for the disk of broker %s",
	effect: "each write is acknowledged only once it is on disk, and that takes long here",
	fix: "use a disk with faster syncs or more throughput, or let producers send more at once with linger.ms; " +
		"a topic that may lose its last records in a power cut can set weir.sync.enable=false",
}}
