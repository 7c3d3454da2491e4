package sizing

import (
	"cmp"
	"math"
	"slices"
)

// part is a partition with its future. Sizes are those of one replica.
type part struct {
	*Partition
	topic  Topic // MinISR is 0 if the settings are unknown
	limit  Limit
	target []int32

	atRetention, afterGrowth float64
	rate, reads              float64 // bytes per second, after the growth
}

// project sets the sizes. None is below the present one, because a short sample may have missed the writes.
func (p *part) project(isKnown bool, growth float64) {
	r, now, rate := p.topic.Retention, float64(p.Bytes), float64(p.Rate)
	p.rate, p.atRetention, p.afterGrowth = rate*(1+growth), now, now*(1+growth)
	ceiling := r.Ceiling(rate, 1)
	switch {
	case !isKnown:
		p.limit = UnknownLimit
		return
	case math.IsInf(ceiling, 1) && p.topic.IsCompacted:
		// Compaction skips the newest records, as if they had a retention.
		r.Ms = p.topic.CompactionLagMs
		p.limit = ByCompaction
		p.atRetention += r.Ceiling(rate, 1)
		p.afterGrowth += r.Ceiling(p.rate, 1)
		return
	case math.IsInf(ceiling, 1):
		p.limit = Unlimited
		return
	case ceiling <= now:
		p.limit = ByPresent
	case r.Ms < 0 || r.Bytes >= 0 && float64(r.Bytes) < rate*float64(r.Ms)/1000:
		p.limit = BySize
	default:
		p.limit = ByTime
	}
	if r.Bytes >= 0 {
		p.afterGrowth = min(p.afterGrowth, float64(r.Bytes)+float64(r.SegmentBytes))
	}
	p.atRetention = max(now, ceiling)
	p.afterGrowth = max(now, p.afterGrowth, r.Ceiling(p.rate, 1))
}

func (m *model) projectPartitions() {
	r := &m.report
	r.IsLowerBound = m.IsUncertain
	for i := range m.Partitions {
		p := &part{Partition: &m.Partitions[i], target: m.Partitions[i].Target()}
		topic, isKnown := m.Topics[p.Topic]
		p.topic = topic
		p.project(isKnown, m.Growth)
		m.parts = append(m.parts, p)
		if !p.HasSize || !p.HasRate {
			r.Unmeasured++
		}
		r.IsLowerBound = r.IsLowerBound || r.Unmeasured > 0 || !isKnown || p.limit == Unlimited && p.Rate > 0
	}
	slices.SortStableFunc(m.parts, func(a, b *part) int { return cmp.Compare(b.afterGrowth, a.afterGrowth) })
	byTopic := map[string][]*part{}
	for _, p := range m.parts {
		byTopic[p.Topic] = append(byTopic[p.Topic], p)
		for _, id := range p.Replicas {
			m.byID[id].parts = append(m.byID[id].parts, p)
		}
	}
	r.Total = sumUsage(m.parts)
	r.Reads = figureIf(m.Reads != nil || m.Consumers != nil, 0)
	for name, parts := range byTopic {
		t := TopicUsage{Topic: name, Partitions: len(parts), Limit: parts[0].limit, Usage: sumUsage(parts)}
		r.Topics = append(r.Topics, t)
		r.Reads += Figure(m.shareReads(name, parts))
	}
	slices.SortFunc(r.Topics, func(a, b TopicUsage) int {
		return cmp.Or(cmp.Compare(b.AtRetention, a.AtRetention), cmp.Compare(a.Topic, b.Topic))
	})
}

// sumUsage leaves a figure unknown if no partition has it.
func sumUsage(parts []*part) Usage {
	var rate, now, atRetention, afterGrowth float64
	hasRate, hasSize := len(parts) == 0, len(parts) == 0
	for _, p := range parts {
		rate += float64(p.Rate)
		now += float64(p.Bytes)
		atRetention += p.atRetention
		afterGrowth += p.afterGrowth
		hasRate, hasSize = hasRate || p.HasRate, hasSize || p.HasSize
	}
	return Usage{
		Rate: figureIf(hasRate, rate), Now: figureIf(hasSize, now),
		AtRetention: figureIf(hasSize, atRetention), AfterGrowth: figureIf(hasSize, afterGrowth),
	}
}

// shareReads divides a topic's reads among its partitions as the writes are divided, and returns their present sum.
func (m *model) shareReads(topic string, parts []*part) float64 {
	var writes float64
	for _, p := range parts {
		writes += float64(p.Rate)
	}
	reads := m.Reads[topic]
	if m.Consumers != nil {
		reads = writes * *m.Consumers
	}
	for _, p := range parts {
		share := 1 / float64(len(parts))
		if writes > 0 {
			share = float64(p.Rate) / writes
		}
		p.reads = reads * share * (1 + m.Growth)
	}
	return reads
}
