package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weir/internal/node/measure/capacity"
	"weir/internal/ops/admin/filling"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/waste"
	"weir/internal/ops/cli"
)

const (
	// minBlame is the part of a disk's growth from which a topic or a writer is worth acting on.
	minBlame = 0.2
	// minMention is the part from which a topic is named as one of several causes.
	minMention = 0.02
)

// listGrowing returns the topics that the advice may concern.
func (d shortDisk) listGrowing() []capacity.Growth {
	return slices.DeleteFunc(slices.Clone(d.forecast.Growing), func(g capacity.Growth) bool { return g.IsSettled })
}

// sumGrowth returns the bytes that the topics and other files have taken.
func (d shortDisk) sumGrowth() int64 {
	total := d.forecast.Others.Grown + d.forecast.OtherFiles
	for _, g := range d.forecast.Growing {
		total += g.Grown
	}
	return total
}

// measureBlame returns a topic's part of the disk's growth.
func (d shortDisk) measureBlame(g capacity.Growth) float64 {
	return float64(g.Grown) / float64(max(d.sumGrowth(), 1))
}

// sharesCauseWith reports whether the topic that fills d most also fills another disk.
func (d shortDisk) sharesCauseWith(other shortDisk) bool {
	own := d.listGrowing()
	if len(own) == 0 || len(d.arriving) > 0 || len(other.arriving) > 0 {
		return false
	}
	return slices.ContainsFunc(other.listGrowing(), func(g capacity.Growth) bool { return g.Topic == own[0].Topic })
}

func (c *Cluster) describeGrowth(d shortDisk) string {
	if d.isMeasured {
		return filling.Describe(d.forecast, c.Filling.Uses)
	}
	if err := c.Filling.Forecasts[d.broker.ID].Err; err != nil {
		return fmt.Sprintf("the topics' growth is not measured (%v)", err)
	}
	return "the topics' growth is not measured"
}

// suspect is a writer with its part of a disk's growth.
type suspect struct {
	waste.Flood
	blame float64
}

// listSuspects returns the writers of the growing topics, the heaviest first.
func (c *Cluster) listSuspects(d shortDisk) (all []suspect) {
	for _, g := range d.listGrowing() {
		use := c.Filling.Uses[g.Topic]
		for _, w := range filling.FindWriters(d.forecast, g, use) {
			i := slices.IndexFunc(all, func(s suspect) bool { return s.Client == w.Client })
			if i < 0 {
				i = len(all)
				all = append(all, suspect{Flood: waste.Flood{Client: w.Client}})
			}
			all[i].Topics = append(all[i].Topics, g.Topic)
			all[i].blame += w.Share * d.measureBlame(g)
			all[i].PerBroker += w.Share * c.estimateRatePerLeader(d, g, use)
		}
	}
	slices.SortStableFunc(all, func(a, b suspect) int { return cmp.Compare(b.blame, a.blame) })
	return all
}

// estimateRatePerLeader falls back on the earlier growth, because a full disk has stopped the writes.
func (c *Cluster) estimateRatePerLeader(d shortDisk, g capacity.Growth, use *load.TopicUse) float64 {
	var written float64
	for _, u := range use.Writes.Users {
		written += u.BytesPerSecond
	}
	leaders := map[int32]bool{}
	if t := c.Topic(g.Topic); t != nil {
		for _, p := range t.Partitions {
			leaders[p.Leader] = true
		}
	}
	return max(written, d.forecast.MeasureRate(g)) / float64(max(len(leaders), 1))
}

// limitWriters returns the quotas that slow the growth. They come first, because a runaway takes any freed space.
func (c *Cluster) limitWriters(d shortDisk) (fixes []Cure) {
	for _, s := range c.listSuspects(d) {
		if s.blame < minBlame {
			break
		}
		fix := s.ChooseFix(c.Filling.Load, c.Filling.Quotas)
		if fix == nil {
			continue
		}
		cost := fix.DescribeCost() + "; a producer that cannot wait gets timeouts"
		if len(c.Filling.Load.Unmeasured) > 0 {
			cost += "; the clients of some brokers are not measured"
		}
		if c.Filling.QuotasErr != nil {
			cost += "; " + waste.UnreadQuotas
		}
		fixes = append(fixes, Cure{
			What: fmt.Sprintf("limit the writer %s to %s/s on each broker, until you run weir quota unset",
				waste.DescribeClient(s.Client), cli.Size(int64(fix.Value))),
			Cost:    cost,
			Command: fmt.Sprintf("weir quota set %s %s", fix.FormatArguments(), c.ConnectFlags),
		})
	}
	var topics []string
	for _, g := range d.listGrowing() {
		if d.measureBlame(g) >= minMention && !strings.HasPrefix(g.Topic, "__") && !c.isRestoring(g.Topic) {
			topics = append(topics, g.Topic)
		}
	}
	if len(fixes) > 0 || len(topics) == 0 {
		return fixes
	}
	return []Cure{{What: "if the growth is a mistake, stop or limit the writers of " + some(topics) +
		"; weir topic describe lists them, and weir quota set limits one"}}
}

func (c *Cluster) isRestoring(topic string) bool {
	if c.Mirrors == nil {
		return false
	}
	t := c.Mirrors.Topic(topic)
	return t != nil && t.Mirror.IsRestoring()
}
