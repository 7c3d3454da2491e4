package doctor

import "weir/internal/base/notice"

var runawayRules = []noticeRule{{
	kind: notice.TopicFillsDisk, severity: Risk, state: true,
	title:  "a nearly full disk refuses the writes to %s, which is filling it",
	effect: "its producers get the retriable KAFKA_STORAGE_ERROR, or its followers fall behind; other topics go on",
	fix: "stop or limit the topic's writers, which weir top names, and then make room: enlarge the disk, " +
		"or move partitions to other brokers; writes resume by themselves",
	refine: func(_ *Cluster, _ Notice, f *Finding) bool {
		f.Cures = append(f.Cures, Cure{
			What:      "or shorten the topic's retention with weir topic set, which frees the space within seconds",
			Cost:      "its oldest records are deleted",
			LosesData: true,
		})
		return true
	},
}}
