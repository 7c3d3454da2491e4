package backupcli

import (
	"fmt"

	"weir/internal/backup"
	"weir/internal/config"
)

// Cluster describes the cluster that gets the topics.
type Cluster struct {
	Brokers int
	Tiering bool
	// Defaults are what a topic inherits there. A value is empty if the brokers disagree.
	Defaults map[string]string
	// Stored has cluster-wide broker configs that are known to hold on every broker. It may be nil.
	Stored map[string]string
}

// Topic is a topic of a point as the cluster is to get it.
type Topic struct {
	Name     string
	Source   *backup.Topic
	Replicas int
	Configs  map[string]string
}

// IsRegistry reports whether the topic holds the cluster's schemas.
func (t Topic) IsRegistry() bool { return t.Name == config.RegistryTopic }

// Plan is what a restore makes of a point, whether the cluster runs or not.
type Plan struct {
	Topics []Topic
	// Groups have their offsets in those topics.
	Groups []backup.Group
	// Held has the offset of HoldGroup for each topic that waits for its retention.
	Held []backup.Offset
	// Overruled has the cluster's defaults, by broker key, in whose place topics get Kafka's.
	Overruled map[string]string
	// Notes are sentences about what is left out or changed.
	Notes []string
}

// NewPlan completes topics that have a Name and a Source.
func NewPlan(point *backup.Point, topics []Topic, c Cluster) *Plan {
	p := &Plan{Overruled: map[string]string{}}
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
		p.Topics = append(p.Topics, t)
	}
	if reduced > 0 {
		p.notef("The number of brokers limits the replicas to %d, which is fewer than before for %d of the topics.",
			c.Brokers, reduced)
	}
	p.planGroups(point.Groups)
	return p
}

func (p *Plan) notef(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) planGroups(groups []backup.Group) {
	bySource := map[string]Topic{}
	for _, t := range p.Topics {
		bySource[t.Source.Name] = t
	}
	earlierHolds := map[string]string{}
	for _, g := range groups {
		selected := backup.Group{ID: g.ID, Share: g.Share}
		for _, o := range g.Offsets {
			t, isPlanned := bySource[o.Topic]
			switch {
			case !isPlanned:
			case g.ID == HoldGroup:
				// With another id, these are the limits of an earlier topic of that name.
				if o.Metadata == BindToTopic(o.Metadata, t.Source.ID) {
					earlierHolds[t.Name] = o.Metadata
				}
			default:
				o.Topic = t.Name
				// Below the start, a consumer might reset to the end.
				o.Offset = max(o.Offset, t.Source.Logs[o.Partition].Start)
				selected.Offsets = append(selected.Offsets, o)
			}
		}
		if len(selected.Offsets) > 0 {
			p.Groups = append(p.Groups, selected)
		}
	}
	for _, t := range p.Topics {
		p.holdRetention(t, earlierHolds[t.Name])
	}
}
