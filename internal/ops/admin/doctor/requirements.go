package doctor

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

var requirementSwitches = []string{config.KeyRequireKeySchema, config.KeyRequireValueSchema}

// Requirements are the topics that require schemas, and the brokers that ignore that.
type Requirements struct {
	// Topics has those that set a key for it. The value is false once a broker has shown that none is on.
	Topics   map[string]bool
	Ignoring []int32
	// Lost has the brokers that lack the keys of a topic whose requirement another broker shows.
	Lost map[string][]int32
}

// noteTopic takes a topic's settings from a broker, and reports whether that ignores their requirement.
// Earlier releases of Weir hide the value of a key that they do not know.
func (r *Requirements) noteTopic(x kmsg.DescribeConfigsResponseResource) (isIgnored bool) {
	isSet := false
	for _, entry := range x.Configs {
		if entry.Source == byTopic && slices.Contains(requirementSwitches, entry.Name) {
			isSet, isIgnored = true, entry.Value == nil
		}
	}
	_, isNoted := r.Topics[x.ResourceName]
	if !isSet || isIgnored && isNoted {
		return isIgnored
	}
	if r.Topics == nil {
		r.Topics = map[string]bool{}
	}
	r.Topics[x.ResourceName] = isIgnored || config.ReadRequirement(x.ResourceName, client.ValuesOf(x)).Applies()
	return isIgnored
}

// readRequirements asks Weir's brokers about the topics that have a key. Apache Kafka does not list such keys, and a
// broker that has loaded one of its snapshots has lost them. So each is also asked about the topics that it holds.
func (r *reader) readRequirements(ctx context.Context) error {
	var ignoring, asked []int32
	held := r.listHeldTopics()
	showing := map[int32]map[string]bool{} // by broker, whether each topic that it was asked about has a requirement
	for i, id := range r.listFittestFirst() {
		if _, isKnown := r.Settings[id]; !isKnown { // the reading of the settings has reported that
			continue
		}
		if !r.Settings[id].isWeir() {
			ignoring = append(ignoring, id)
			continue
		}
		names := slices.AppendSeq(held[id], maps.Keys(r.Requirements.Topics))
		if i > 0 && len(ignoring) == i { // the topics' settings may have come from Apache Kafka
			names = slices.Collect(maps.Keys(r.TopicSettings))
		}
		showing[id] = map[string]bool{}
		ignores, err := r.askAboutRequirements(ctx, id, names, showing[id])
		if err != nil {
			return err
		}
		if ignores {
			ignoring = append(ignoring, id)
		} else {
			asked = append(asked, id)
		}
	}
	r.Requirements.Ignoring = slices.Sorted(slices.Values(ignoring))
	r.Requirements.noteLosses(asked, showing)
	return nil
}

// listHeldTopics returns the topics of which each broker has a replica.
func (r *reader) listHeldTopics() map[int32][]string {
	held := map[int32][]string{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if names := held[id]; len(names) == 0 || names[len(names)-1] != t.Name {
					held[id] = append(names, t.Name)
				}
			}
		}
	}
	return held
}

// noteLosses compares what some brokers show.
func (r *Requirements) noteLosses(brokers []int32, showing map[int32]map[string]bool) {
	r.Lost = map[string][]int32{}
	for topic := range r.Topics {
		if !slices.ContainsFunc(brokers, func(id int32) bool { return showing[id][topic] }) {
			continue
		}
		for _, id := range slices.Sorted(slices.Values(brokers)) {
			if isShown, isAsked := showing[id][topic]; isAsked && !isShown {
				r.Lost[topic] = append(r.Lost[topic], id)
			}
		}
	}
}

// askAboutRequirements notes in showing whether the broker has a requirement for each of the topics that it knows.
func (r *reader) askAboutRequirements(
	ctx context.Context, broker int32, names []string, showing map[string]bool,
) (ignores bool, _ error) {
	const topicsPerRequest = 1000
	slices.Sort(names)
	for some := range slices.Chunk(slices.Compact(names), topicsPerRequest) {
		var topics []client.Resource
		for _, name := range some {
			topics = append(topics, client.TopicResource(name))
		}
		req := client.ConfigsRequest(requirementSwitches, topics...)
		resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, r.Client, "describeConfigs", broker, req)
		if err != nil {
			return false, err
		}
		for _, x := range resp.Resources { // a topic that has been deleted meanwhile has no settings
			isIgnored := r.Requirements.noteTopic(x)
			ignores = ignores || isIgnored
			if x.ErrorCode == 0 {
				showing[x.ResourceName] = config.ReadRequirement(x.ResourceName, client.ValuesOf(x)).Applies()
			}
		}
	}
	return ignores, nil
}

func lostRequirements(c *Cluster) []Finding {
	topics := slices.Sorted(maps.Keys(c.Requirements.Lost))
	if len(topics) == 0 {
		return nil
	}
	ids := slices.Concat(slices.Collect(maps.Values(c.Requirements.Lost))...)
	slices.Sort(ids)
	ids = slices.Compact(ids)
	var names []string
	for _, id := range ids {
		names = append(names, strconv.Itoa(int(id)))
	}
	return []Finding{{
		Severity: Risk,
		Title:    cli.Count(len(ids), "broker") + " lost the requirement of schemas for " + escape.Text(some(topics)),
		Why: "other brokers have it, but not " + some(names) +
			", as after a snapshot from Apache Kafka, which leaves " +
			"these keys out. Such a broker accepts any record in the partitions that it leads",
		Cures: []Cure{{What: "set all the topics' keys for schemas again with weir topic set"}},
	}}
}

func uncheckedSchemas(c *Cluster) []Finding {
	isOff := func(topic string) bool { return !c.Requirements.Topics[topic] }
	topics := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Requirements.Topics)), isOff)
	if len(topics) == 0 || len(c.Requirements.Ignoring) == 0 {
		return nil
	}
	var ids []string
	for _, id := range c.Requirements.Ignoring {
		ids = append(ids, strconv.Itoa(int(id)))
	}
	return []Finding{{
		Severity: Risk,
		Title:    cli.Count(len(ids), "broker") + " cannot check the schemas of " + escape.Text(some(topics)),
		Why: "Apache Kafka or an earlier release of Weir runs on " + some(ids) +
			". Such a broker accepts any record in the partitions that it leads, and names no offender",
		Cures: []Cure{{What: "replace or upgrade these brokers, and then set the topics' keys for schemas again, " +
			"because Apache Kafka drops them from its metadata"}},
	}}
}
