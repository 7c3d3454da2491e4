package observe

import (
	"log/slog"
	"time"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
)

const (
	hangingMessage  = "a transaction has been open for longer than any timeout allows"
	weakAcksMessage = "one replica is enough for acks=all"
	noVoteMessage   = "this controller has no vote"
)

// RiskReporter logs lasting conditions that the doctor finds in the cluster's state. Each gets one line when it is seen for the
// second time in a row, and another only after it has ended and returned.
type RiskReporter struct {
	Logger *slog.Logger
	seen   map[string]int // checks in a row, by message
}

// CheckPartitions looks at the partitions that this broker leads.
func (s *RiskReporter) CheckPartitions(replicas *replication.Manager, img *image.Image, now time.Time) {
	var hanging, weak partitionCount
	replicas.Each(func(r *partition.Replica) {
		h, leads := r.Health()
		if leads && hasLateTransaction(replicas, r, now.UnixMilli()) {
			hanging.add(r)
		}
		if leads && h.Need == 1 && hasGrown(img, r) {
			weak.add(r)
		}
	})
	if s.isDue(hangingMessage, hanging.n > 0) {
		s.Logger.Warn(hangingMessage, "partitions", hanging.n, "example", hanging.example,
			"hint", "read_committed consumers wait for it; weir doctor prints the command that aborts it")
	}
	if s.isDue(weakAcksMessage, weak.n > 0) {
		s.Logger.Info(weakAcksMessage, "partitions", weak.n, "example", weak.example,
			"hint", "they have three replicas or more, and the failure of the last one in sync loses records; "+
				"weir doctor prints the command that raises min.insync.replicas")
	}
}

// hasGrown reports whether a partition has three replicas besides joining ones, and its topic's minimum is final.
func hasGrown(img *image.Image, r *partition.Replica) bool {
	p := img.Partition(image.PartitionID{Topic: r.TopicID(), Partition: r.ID()})
	isLowered := img.Configs(image.ResourceTopic, r.Topic())["min.insync.replicas"] == meaning.LoweredMinISR
	return p != nil && len(p.Replicas)-len(p.Adding) >= 3 && !isLowered
}

// hasLateTransaction avoids the log's lock where it can, because an append holds that while its disk hangs.
func hasLateTransaction(replicas *replication.Manager, r *partition.Replica, nowMs int64) bool {
	if r.Log().FirstUnstable() < 0 || r.IsCopy() { // a mirror's source ends its transactions
		return false
	}
	name := checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()}
	return !replicas.Stalled(name) && r.Log().Producers().HasLateTransaction(nowMs)
}

// CheckVote takes whether this node has the controller role and follows the quorum without being a voter.
func (s *RiskReporter) CheckVote(voteless bool) {
	if s.isDue(noVoteMessage, voteless) {
		s.Logger.Info(noVoteMessage, "hint", "its copy of the metadata does not count; weir metadata-quorum add-controller makes it a voter")
	}
}

func (s *RiskReporter) isDue(message string, holds bool) bool {
	if !holds {
		delete(s.seen, message)
		return false
	}
	if s.seen == nil {
		s.seen = map[string]int{}
	}
	s.seen[message]++
	return s.seen[message] == 2
}

type partitionCount struct {
	n       int
	example string
}

func (c *partitionCount) add(r *partition.Replica) {
	if c.n++; c.n == 1 {
		c.example = r.String()
	}
}
