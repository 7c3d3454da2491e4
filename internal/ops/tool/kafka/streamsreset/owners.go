package streamsreset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// evidence is what the cluster shows about the owners of internal topics. The name alone does not tell, because
// billing-v2-totals-changelog can hold the store v2-totals of billing, or the store totals of billing-v2.
type evidence struct {
	id       string
	groups   []string // the ids of all groups
	declared []string // the internal topics of the application's topology, which only a streams group stores
	used     []string // the topics in which it has committed offsets
}

// ownership sorts the topics that are named like an application's.
type ownership struct {
	own, doubtful []string
	foreign       map[string]string // the id of the other application, by topic
}

func readEvidence(ctx context.Context, c *client.Client, id string) (evidence, error) {
	listed, err := group.ListAvailable(ctx, c)
	if err != nil {
		return evidence{}, err
	}
	found := evidence{id: id, groups: group.ListIDs(listed)}
	own, exists := group.Find(listed, id)
	if !exists {
		return found, nil
	}
	committed, err := group.Committed(ctx, c, id)
	if err != nil {
		return evidence{}, err
	}
	for p := range committed {
		found.used = append(found.used, p.Topic)
	}
	if !strings.EqualFold(own.Type, "streams") {
		return found, nil
	}
	app, err := group.DescribeStreams(ctx, c, id, false)
	if err != nil {
		return evidence{}, err
	}
	for _, s := range app.Topology.Subtopologies {
		for _, t := range slices.Concat(s.StateChangelogTopics, s.RepartitionSourceTopics) {
			found.declared = append(found.declared, t.Topic)
		}
	}
	return found, nil
}

// isUsed reports whether the application has read the repartition topic of the store that a topic is named after.
func (e evidence) isUsed(topic string) bool {
	name, _ := group.ParseInternalTopic(e.id, topic)
	return slices.Contains(e.used, e.id+"-"+name+"-repartition")
}

// findOtherOwner returns the longest id of another group that can have made a topic, or "".
func (e evidence) findOtherOwner(topic string) (other string) {
	for _, id := range e.groups {
		if id == e.id || len(id) <= len(other) || !group.IsInternalTopic(id, topic) {
			continue
		}
		if name, _ := group.ParseInternalTopic(id, topic); name != "" {
			other = id
		}
	}
	return other
}

func (e evidence) sort(topics []string) ownership {
	o := ownership{foreign: map[string]string{}}
	for _, topic := range topics {
		_, isUnambiguous := group.ParseInternalTopic(e.id, topic)
		switch other, isUsed := e.findOtherOwner(topic), e.isUsed(topic); {
		case slices.Contains(e.declared, topic), isUsed && len(other) <= len(e.id):
			o.own = append(o.own, topic)
		case len(other) > len(e.id) && !isUsed:
			o.foreign[topic] = other
		case !isUnambiguous, other != "" && !slices.Contains(e.groups, e.id):
			o.doubtful = append(o.doubtful, topic)
		default:
			o.own = append(o.own, topic)
		}
	}
	return o
}

// keepOwn returns those of the topics that are the application's. It asks about those of which it cannot tell.
func keepOwn(ctx context.Context, s *short.Session, id string, topics []string) ([]string, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	found, err := readEvidence(ctx, s.Client, id)
	if err != nil {
		return nil, fmt.Errorf("nothing was reset, because the owners of the internal topics are unknown: %w", err)
	}
	o := found.sort(topics)
	for _, topic := range topics {
		if other, isForeign := o.foreign[topic]; isForeign {
			s.Errorf("Keeping %s, which is named after the group %s. --internal-topics can name it.", topic, other)
		}
	}
	if len(o.doubtful) == 0 {
		return o.own, nil
	}
	all := slices.Sorted(slices.Values(slices.Concat(o.own, o.doubtful)))
	doubt := fmt.Sprintf("%s may belong to another application, whose id begins like %s", list(o.doubtful), id)
	remedy := "name the topics to delete; if all are this application's: --internal-topics " + strings.Join(all, ",")
	switch {
	case s.DryRun:
		s.Errorf("Warning: %s. A reset will ask, unless you %s", doubt, remedy)
		return all, nil
	case !s.Dialogue:
		return nil, cli.Failf("nothing was reset, because %s. Please %s", doubt, remedy)
	}
	s.Warnf("%s. --internal-topics chooses which are deleted.", doubt)
	return all, s.Confirm(ctx, "delete them as well")
}
