package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

var progressRules = []noticeRule{
	{
		kind: notice.GroupSkipped, severity: Risk, state: true, title: "group %s has skipped records",
		effect: "its offset had been deleted, and it went on near the end",
		fix:    "set the clients' auto.offset.reset=earliest, which skips only what is deleted", refine: refineSkip,
	},
	{
		kind: notice.GroupEmptied, least: repeated, title: "the members of group %s keep stopping without progress",
		effect: "its records wait", refine: refineEmptied,
		fix: "run weir doctor without --quick, which names the offsets",
	},
}

// skip is the details of a notice.GroupSkipped. The offsets are those of the first partition.
type skip struct {
	topic              string
	partitions         []int32
	others             int64 // partitions that are not named
	from, logStart, to int64
}

// parseSkip fails if the viewer may not describe the topic.
func parseSkip(details map[string]string) (s skip, ok bool) {
	s.topic, ok = details["topic"]
	number := func(text string, bits int) int64 {
		n, err := strconv.ParseInt(text, 10, bits)
		ok = ok && err == nil
		return n
	}
	for id := range strings.SplitSeq(details["partitions"], ",") {
		s.partitions = append(s.partitions, int32(number(id, 32)))
	}
	s.others = number(details["other_partitions"], 64)
	s.from, s.logStart, s.to = number(details["from"], 64), number(details["log_start"], 64), number(details["to"], 64)
	return s, ok
}

// refineSkip names the records and the command that recovers them.
func refineSkip(c *Cluster, n Notice, f *Finding) bool {
	s, ok := parseSkip(n.Details)
	if !ok {
		return true
	}
	g, exists := c.group(n.Subject)
	first := client.Partition{Topic: s.topic, Partition: s.partitions[0]}
	// A group that keeps up makes the same step if records are deleted between its read and its commit.
	_, wasRefused := c.Notices[notice.OffsetOutOfRange][s.topic]
	if !exists || !wasRefused || g.Offset(first) < s.to {
		return false
	}
	f.Why = fmt.Sprintf("offsets %d to %d of %s were deleted before it had read them, "+
		"and its next commit was %d, %s ago; so unless its auto.offset.reset is earliest, "+
		"it has also skipped offsets %d to at most %d",
		s.from, s.logStart-1, first, s.to, span(n.AgeMs), s.logStart, s.to-1)
	if more := len(s.partitions) - 1 + int(s.others); more > 0 {
		f.Why += "; the same happened on " + cli.Count(more, "more partition")
	}
	if c.Logs[first].Start >= s.to && len(s.partitions) == 1 {
		f.Why += "; those have been deleted since"
		return true
	}
	f.Cures = slices.Insert(f.Cures, 0, Cure{
		What: "stop its members, and move it back to the start of the log" +
			inParts(len(s.partitions)+int(s.others), len(s.partitions)),
		Cost: "it reads again what it has processed since", Command: c.seekToStart(g, s),
	})
	return true
}

// seekToStart returns no command for a name that cannot be shown as it is.
func (c *Cluster) seekToStart(g Group, s skip) string {
	if escape.Text(g.ID) != g.ID {
		return ""
	}
	return fmt.Sprintf("%s --yes %s", group.FormatSeekToStart(g.ID, s.topic, s.partitions), c.ConnectFlags)
}
