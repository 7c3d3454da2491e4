package metrics

import (
	"context"
	"strconv"

	"weir/internal/common/base/tally"
)

// Offsets is one broker's share of what kafka_exporter shows of a cluster, and the lag of its own replicas.
type Offsets struct {
	Brokers     []Broker
	Topics      []TopicSize
	Partitions  []Partition
	Groups      []GroupSize
	Commits     []Commit // those of one group and topic are adjacent
	Omitted     Omitted
	FollowerLag int64 // the largest; may be Unknown
	ID          int32 // of this broker
	DrainedLag  int64 // may be Unknown
}

// Broker is an unfenced broker.
type Broker struct {
	ID      int32
	Address string // of its first listener
}

// TopicSize is a topic's number of partitions.
type TopicSize struct {
	Topic      string
	Partitions int64
}

// Partition is the state of a partition in the cluster.
type Partition struct {
	Topic     string
	Partition int32
	Leader    int32
	Replicas  int32
	InSync    int32
	Preferred bool
	Oldest    int64 // may be Unknown
	End       int64 // the high watermark; may be Unknown
}

// GroupSize is a group's number of members.
type GroupSize struct {
	Group   string
	Members int64
}

// Commit is a committed offset.
type Commit struct {
	Group     string
	Topic     string
	Partition int32
	Partial   bool // the limit cut off further partitions of this group and topic
	Offset    int64
	End       int64 // the partition's high watermark; may be Unknown
	Lost      int64 // unread offsets that are deleted; may be Unknown
	Skipped   int64 // unread offsets that are known to hold nothing to deliver

	AgeSeconds           int64 // of the first unread record; may be Unknown
	RetentionLeftSeconds int64 // until that record may be deleted; Unknown also if it never is
}

func (c *Commit) lag() int64 {
	if c.End == Unknown {
		return Unknown
	}
	return c.End - c.Offset - c.Skipped
}

// Omitted counts what weir.metrics.offsets.limit has cut off.
type Omitted struct {
	Topics     int64
	Partitions int64
	Commits    int64
}

var (
	brokerColumns = []column[Broker]{
		{"kafka_broker_info", "1 for each unfenced broker, with the address of its first listener.", func(*Broker) int64 { return 1 }},
	}
	topicSizeColumns = []column[TopicSize]{
		{"kafka_topic_partitions", "Partitions of a topic.", func(t *TopicSize) int64 { return t.Partitions }},
	}
	groupSizeColumns = []column[GroupSize]{
		{"kafka_consumergroup_members", "Members of a group that has committed offsets.", func(g *GroupSize) int64 { return g.Members }},
	}
	partitionColumns = []column[Partition]{
		{"kafka_topic_partition_current_offset", "High watermark.", func(p *Partition) int64 { return p.End }},
		{"kafka_topic_partition_oldest_offset", "Log start offset.", func(p *Partition) int64 { return p.Oldest }},
		{"kafka_topic_partition_leader", "Id of the leader, -1 without one.", func(p *Partition) int64 { return int64(p.Leader) }},
		{"kafka_topic_partition_leader_is_preferred", "1 while the first replica leads.",
			func(p *Partition) int64 { return int64(tally.OneIf(p.Preferred)) }},
		{"kafka_topic_partition_replicas", "Replicas.", func(p *Partition) int64 { return int64(p.Replicas) }},
		{"kafka_topic_partition_in_sync_replica", "In-sync replicas.", func(p *Partition) int64 { return int64(p.InSync) }},
		{"kafka_topic_partition_under_replicated_partition", "1 while a replica is out of the ISR.",
			func(p *Partition) int64 { return int64(tally.OneIf(p.InSync < p.Replicas)) }},
	}
	commitColumns = []column[Commit]{
		{"kafka_consumergroup_current_offset", "Committed offset.", func(c *Commit) int64 { return c.Offset }},
		{"kafka_consumergroup_lag", "Unread records; absent while the high watermark is unknown.", (*Commit).lag},
		{"weir_consumergroup_lost_records", "Unread records that have been deleted; a part of the lag.",
			func(c *Commit) int64 { return c.Lost }},
		{"weir_consumergroup_lag_seconds", "Age of the first unread record; 0 without one, absent if not measured.",
			func(c *Commit) int64 { return c.AgeSeconds }},
		{"weir_consumergroup_retention_left_seconds", "Time until retention may delete the first unread record.",
			func(c *Commit) int64 { return c.RetentionLeftSeconds }},
	}
	commitSumColumns = []column[commitSum]{
		{"kafka_consumergroup_current_offset_sum", "Sum of a group's committed offsets in a topic.",
			func(s *commitSum) int64 { return s.offset }},
		{"kafka_consumergroup_lag_sum", "Sum of a group's lag in a topic; absent unless all parts are known.",
			func(s *commitSum) int64 { return s.lag }},
		{"weir_consumergroup_lag_unknown_partitions", "Partitions whose lag is unknown because no leader reported a high watermark.",
			func(s *commitSum) int64 { return s.unknown }},
		{"weir_consumergroup_lag_untimed_partitions", "Partitions whose lag in seconds is not measured.",
			func(s *commitSum) int64 { return s.untimed }},
	}
)

// commitSum is the sum of one group's commits in one topic.
type commitSum struct {
	group   string
	topic   string
	offset  int64
	lag     int64
	unknown int64
	untimed int64
}

func sumCommits(commits []Commit) (sums []commitSum) {
	add := func(sum, n int64, partial bool) int64 {
		if sum == Unknown || n == Unknown || partial {
			return Unknown
		}
		return sum + n
	}
	for i := range commits {
		c := &commits[i]
		if i == 0 || c.Group != commits[i-1].Group || c.Topic != commits[i-1].Topic {
			sums = append(sums, commitSum{group: c.Group, topic: c.Topic})
		}
		s := &sums[len(sums)-1]
		s.offset, s.lag = add(s.offset, c.Offset, c.Partial), add(s.lag, c.lag(), c.Partial)
		s.unknown += int64(tally.OneIf(c.End == Unknown))
		s.untimed += int64(tally.OneIf(c.AgeSeconds == Unknown))
	}
	return sums
}

// RegisterOffsets exports what read returns at each scrape. Unlike other sources it may wait for other nodes, briefly.
func (r *Registry) RegisterOffsets(read func(context.Context) Offsets) {
	r.streams = append(r.streams, func(ctx context.Context, w *seriesWriter) {
		o := read(ctx)
		writeColumns(w, o.Brokers, func(l labelSet, b *Broker) labelSet {
			return appendLabel(appendLabel(l, "address", b.Address), "id", strconv.Itoa(int(b.ID)))
		}, brokerColumns)
		writeColumns(w, o.Topics, func(l labelSet, t *TopicSize) labelSet { return appendLabel(l, "topic", t.Topic) }, topicSizeColumns)
		writeColumns(w, o.Partitions, func(l labelSet, p *Partition) labelSet { return appendPartition(l, p.Topic, p.Partition) }, partitionColumns)
		writeColumns(w, o.Groups, func(l labelSet, g *GroupSize) labelSet { return appendLabel(l, "consumergroup", g.Group) }, groupSizeColumns)
		writeColumns(w, o.Commits, func(l labelSet, c *Commit) labelSet {
			return appendPartition(appendLabel(l, "consumergroup", c.Group), c.Topic, c.Partition)
		}, commitColumns)
		writeColumns(w, sumCommits(o.Commits), func(l labelSet, s *commitSum) labelSet {
			return appendLabel(appendLabel(l, "consumergroup", s.group), "topic", s.topic)
		}, commitSumColumns)
		writeValues(w, "weir_metrics_omitted", "What weir.metrics.offsets.limit cut from this scrape.", "kind",
			labeled{"topics", o.Omitted.Topics}, labeled{"partitions", o.Omitted.Partitions}, labeled{"committed_offsets", o.Omitted.Commits})
		writeValues(w, "kafka_server_replicafetchermanager_maxlag", "Most records by which a replica here is behind its leader's high watermark.",
			"clientId", labeled{"Replica", o.FollowerLag})
		writeValues(w, "weir_broker_drained_lag_records",
			"Records that this drained broker lacks a second after their commit; 0 without a drain, absent if unknown.",
			"id", labeled{strconv.Itoa(int(o.ID)), o.DrainedLag})
	})
}

type labeled struct {
	label string
	value int64
}

// writeValues writes one metric that has one label.
func writeValues(w *seriesWriter, name, help, label string, values ...labeled) {
	writeColumns(w, values, func(l labelSet, v *labeled) labelSet { return appendLabel(l, label, v.label) },
		[]column[labeled]{{name, help, func(v *labeled) int64 { return v.value }}})
}
