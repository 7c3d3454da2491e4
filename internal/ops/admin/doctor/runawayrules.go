package doctor

import (
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
)

// runawayRules report a refusal only if its disk has no finding, as when the log directories cannot be described.
var runawayRules = []noticeRule{{
	kind: notice.TopicFillsDisk, severity: Risk, state: true,
	title:  "a nearly full disk refuses the writes to %s, which is filling it",
	effect: "its producers get the retriable KAFKA_STORAGE_ERROR, and other topics go on",
	fix: "stop or limit the topic's writers, which weir top names, and then make room: enlarge the disk, " +
		"or move partitions to other brokers; writes resume by themselves",
	refine: func(c *Cluster, n Notice, _ *Finding) bool {
		return !slices.ContainsFunc(c.listShortDisks(), n.isAboutDisk)
	},
}}

func (n Notice) isAboutDisk(d shortDisk) bool {
	return n.Broker == d.broker.ID && n.Details["dir"] == d.Path
}

// describeRefusals returns the end of the explanation for disks that refuse topics, and "" for others.
func (c *Cluster) describeRefusals(group []shortDisk) string {
	var topics []string
	for topic, n := range c.Notices[notice.TopicFillsDisk] {
		if !c.isOutdated(n) && slices.ContainsFunc(group, n.isAboutDisk) {
			topics = append(topics, escape.Name(topic))
		}
	}
	if len(topics) == 0 {
		return ""
	}
	slices.Sort(topics)
	return "; until there is room, Weir refuses the writes to " + some(topics) +
		" with the retriable KAFKA_STORAGE_ERROR, so that other topics can go on"
}
