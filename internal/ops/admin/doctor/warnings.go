package doctor

import "weir/internal/common/base/notice"

// warningRules are for lasting conditions that a broker logs only once or rarely.
var warningRules = []noticeRule{
	{
		kind: notice.CompactionFailed, state: true, title: "a log of %s cannot be compacted", effect: "it keeps growing",
		fix:    "remove the cause that the error names; the broker retries by itself",
		refine: func(c *Cluster, n Notice, _ *Finding) bool { return c.Topic(n.Subject).Cleanup.Compact },
	},
	{
		kind: notice.CleanupSuspended, state: true, title: "retention and compaction of %s are suspended", effect: "its logs keep growing",
		fix: `correct the topic's setting that the broker's log names after "ignoring a stored setting"`,
	},
	{
		kind: notice.SettingsLost, state: true, title: "only a removed setting keeps the records of %s",
		effect: "the default keeps less, so Weir follows the former value until somebody sets one; " +
			"a tool that replaces all settings removes those that it does not list",
		refine: refineLostSettings,
	},
	{
		kind: notice.TLSReloadFailed, severity: Risk, state: true, title: "listener %s cannot load its new TLS files",
		effect: "it uses the previous ones, and the broker would not start again", fix: "correct the files or settings that the broker's log names",
	},
}

// repeatedWarnings passes on the warnings that brokers keep logging. In an unhealthy cluster they are most likely symptoms.
func repeatedWarnings(c *Cluster) []Finding {
	return shorten(noticeRule{
		kind: notice.WarningRepeats, title: "a broker keeps logging: %s", effect: "that has gone on for more than ten minutes",
		fix: "read the line in that broker's log, which has the details",
	}.check(c))
}
