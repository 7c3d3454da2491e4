package restoreplan

import (
	"fmt"
	"slices"

	"weir/internal/addon/backup"
	"weir/internal/common/config"
	"weir/internal/node/metadata/hold"
)

// Cluster describes the cluster that gets the topics.
type Cluster struct {
	Brokers int
	Tiering bool
	// Defaults are what a topic inherits there. A value is empty if the brokers disagree.
	Defaults map[string]string
	// Stored has cluster-wide broker configs that are known to hold on every broker. It may be nil.
	Stored map[string]string
	// HasBuiltInMinISR says that the default min.insync.replicas falls to 1 for a topic with few replicas.
	HasBuiltInMinISR bool
}

// Topic is a topic of a point as the cluster is to get it.
type Topic struct {
	Name string
	// Source describes the logs as they are restored. Read them with OpenLog, as they may come from several points.
	Source *backup.Topic
	// IsBeside is set for a copy whose original exists. Its applications may never move to it.
	IsBeside bool

	Replicas int
	Configs  map[string]string
	// Hold has no Starts, because the share groups are among the plan's Groups.
	Hold hold.Hold

	localBytes int64     // what a tiered replica keeps on its disk, or 0 for everything
	splices    []*splice // by partition, or nil if the logs are those of one point
}

// IsRegistry reports whether the topic holds the cluster's schemas.
func (t Topic) IsRegistry() bool { return t.Name == config.RegistryTopic }

// Plan is what a restore makes of a point, whether the cluster runs or not.
type Plan struct {
	Point *backup.Point
	// First is the number of the oldest point that the restore reads.
	First   int64
	Brokers int
	Topics  []Topic
	// Groups have their offsets in those topics.
	Groups []backup.Group
	// Overruled has the cluster's defaults, by broker key, in whose place topics get Kafka's.
	Overruled map[string]string
	// Notes are sentences about what is left out or changed.
	Notes []string
	// Warnings are sentences about what may differ from what the user expects. They need consent.
	Warnings []string
}

// New completes topics that have a Name and a Source.
func New(point *backup.Point, topics []Topic, c Cluster) *Plan {
	p := &Plan{Point: point, First: point.Number, Brokers: c.Brokers, Overruled: map[string]string{}}
	earlier := readHolds(point)
	reduced := 0
	for _, t := range topics {
		t.Replicas = min(t.Source.Replicas, c.Brokers)
		if t.Replicas < t.Source.Replicas {
			reduced++
		}
		if t.Name != t.Source.Name {
			p.notef("Topic %s is restored as %s.", t.Source.Name, t.Name)
		}
		t.Configs = p.planConfigs(t, c)
		t.localBytes = findLocalBytes(t.Configs, c.Defaults)
		t.Hold = p.planHold(t, earlier[t.Source.ID])
		p.Topics = append(p.Topics, t)
	}
	if reduced > 0 {
		p.notef("The number of brokers limits the replicas to %d, which is fewer than before for %d of the topics.",
			c.Brokers, reduced)
	}
	p.planGroups(p.listGroups(point))
	return p
}

// IsBeside reports whether the plan makes a copy beside the original.
func (p *Plan) IsBeside() bool {
	return slices.ContainsFunc(p.Topics, func(t Topic) bool { return t.IsBeside })
}

func (p *Plan) notef(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}
