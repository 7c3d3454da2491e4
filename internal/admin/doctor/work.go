package doctor

import (
	"fmt"
	"time"

	"weir/internal/base/escape"
)

func hangingTransactions(c *Cluster) []Finding {
	var out []Finding
	for _, h := range c.Hanging {
		out = append(out, Finding{
			Severity: Broken, Title: fmt.Sprintf("%s has a hanging transaction", h.Partition),
			Why: fmt.Sprintf("producer %d opened it at offset %d%s, and no coordinator will end it: consumers with isolation.level=read_committed get nothing after it, and compaction stops there",
				h.ProducerID, h.Start, since(h.Since)),
			Cures: []Cure{{
				What: "abort it", Cost: "its uncommitted records are never shown to read_committed consumers",
				Command: fmt.Sprintf("weir transactions %s abort --topic %s --partition %d --start-offset %d", c.ConnectFlags, h.Topic, h.ID, h.Start),
			}},
		})
	}
	return out
}

func since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " at " + t.Format(time.DateTime)
}

func idleGroups(c *Cluster) []Finding {
	byGroup := map[string][]Stuck{}
	var order []string
	for _, s := range c.Stuck {
		if byGroup[s.Group] == nil {
			order = append(order, s.Group)
		}
		byGroup[s.Group] = append(byGroup[s.Group], s)
	}
	var out []Finding
	for _, g := range order {
		s := byGroup[g][0]
		s.Member = escape.Name(s.Member)
		out = append(out, Finding{
			Severity: Risk, Title: fmt.Sprintf("group %s makes no progress on %s", escape.Name(g), count(len(byGroup[g]), "partition")),
			Why:   fmt.Sprintf("member %s at %s has %s, committed offset %d of %d, and makes no progress", s.Member, s.Host, s.Partition, s.Committed, s.End),
			Cures: []Cure{{What: fmt.Sprintf("check the log of %s: a record that it cannot process, or a call that never returns; a restart gives its partitions to others", s.Member)}},
		})
	}
	return out
}
