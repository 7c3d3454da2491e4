package doctor

import (
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/cli"
)

const (
	// The thresholds for producer ids are a tenth of what a node with 512 MiB admits, and more than a fleet has.
	minLeakedProducerIDs = 10_000
	minLeakedProducers   = 1000
	// riskyLeak is the number of ids from which a leak is more than advice.
	riskyLeak = 100_000
)

// isLeak is false for a fleet whose ids are in use. If each is used at least every five minutes, one in fifty is
// used while the doctor watches.
func (c Crowd) isLeak() bool {
	return 10*c.Running < len(c.Names) && (c.Watched == 0 || 50*c.Used < c.Watched)
}

func rateLeak(ids int) Severity {
	if ids >= riskyLeak {
		return Risk
	}
	return Advice
}

func leakedGroups(c *Cluster) (out []Finding) {
	for _, crowd := range c.Leaks.Groups {
		if !crowd.isLeak() {
			continue
		}
		why := "an application probably invents a group id for each request or start; each group takes the brokers' " +
			"memory until its offsets expire or are deleted"
		if len(crowd.Topics) > 0 {
			why += "; they have offsets in " + some(crowd.Topics)
		}
		readers := c.listUsers(crowd.Topics, func(u *load.TopicUse) traffic.Activity { return u.Reads })
		if len(crowd.Members) > 0 {
			why += "; a group with such a name now has the " + describeMember(crowd.Members[0])
		} else if len(readers) > 0 {
			why += ", whose readers include " + some(readers)
		}
		out = append(out, Finding{
			Severity: rateLeak(len(crowd.Names)),
			Title:    fmt.Sprintf("%d groups named %s look abandoned", len(crowd.Names), crowd.Family),
			Why:      why + "; their lag was not examined",
			Cures: []Cure{
				{What: "give the application one fixed group.id, or let it assign its partitions and commit nothing"},
				{
					// Only the operator knows for how long a group in use may pause, so this is not ready to paste.
					What: "then delete them, with a TIME such as 1d for which no needed group pauses: " +
						escape.Text(fmt.Sprintf("weir group delete %s --match %s --unused TIME",
							c.ConnectFlags, cli.Quote(crowd.Pattern()))),
					Cost: "their offsets are lost; the command shows a preview, and asks", LosesData: true,
				},
			},
		})
	}
	return out
}

func leakedTransactionalIDs(c *Cluster) (out []Finding) {
	for _, crowd := range c.Leaks.Transactions {
		if !crowd.isLeak() {
			continue
		}
		out = append(out, Finding{
			Severity: rateLeak(len(crowd.Names)),
			Title:    fmt.Sprintf("%d transactional ids named %s look abandoned", len(crowd.Names), crowd.Family),
			Why: "an application probably invents a transactional.id for each transaction or start, which also " +
				"fences no earlier instance; each id takes the brokers' memory until it expires",
			Cures: []Cure{
				{What: "give each instance of the application one fixed transactional.id, and keep its producer open"},
				{
					What: "or lower transactional.id.expiration.ms, since no request deletes an id",
					Cost: "a restart of the brokers; a producer that pauses for longer must start again",
				},
			},
		})
	}
	return out
}

// listLeakingTopics returns the topics with very many producers, of which nearly all have written only once.
func (c *Cluster) listLeakingTopics() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Leaks.Producers)), func(topic string) bool {
		census := c.Leaks.Producers[topic]
		return census.IDs < minLeakedProducerIDs || census.Producers < minLeakedProducers ||
			10*census.OneBatch < 9*census.Sampled
	})
}

func leakedProducerIDs(c *Cluster) (out []Finding) {
	for _, topic := range c.listLeakingTopics() {
		ids := c.Leaks.Producers[topic].IDs
		why := "nearly all have written only one batch, so an application probably opens a producer for each piece " +
			"of work; each id takes the memory of every replica until producer.id.expiration.ms has passed"
		writers := c.listUsers([]string{topic}, func(u *load.TopicUse) traffic.Activity { return u.Writes })
		if len(writers) > 0 {
			why += "; the topic's writers include " + some(writers)
		}
		out = append(out, Finding{
			Severity: rateLeak(ids), Why: why,
			Title: fmt.Sprintf("the partitions of %s hold %d producer ids that look abandoned", topic, ids),
			Cures: []Cure{
				{What: "let the application keep one producer open, and share it among its threads"},
				{
					What: "or lower producer.id.expiration.ms with weir cluster set, which needs no restart",
					Cost: "a retry after that time can be written twice, so keep it above delivery.timeout.ms",
				},
			},
		})
	}
	return out
}
