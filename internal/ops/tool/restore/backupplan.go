package restore

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/controller/placement"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/backupcli"
)

// pointPlan is what each node derives from the point and the flags.
type pointPlan struct {
	point    *backup.Point
	until    restoreplan.Until
	content  *restoreplan.Plan
	brokers  []placement.Broker // by id
	topics   []*newTopic
	settings map[image.Resource]map[string]string
	// fileSettings are the values of the node's file that have shaped the plan.
	fileSettings map[string]string
	origin       image.Origin

	notes []string
}

// newTopic is a topic of the new cluster.
type newTopic struct {
	restoreplan.Topic
	id         uuid.UUID
	partitions []*newPartition
}

type newPartition struct {
	topic    *newTopic
	log      backup.Log
	replicas []int32
	// added are records that follow those of the backup.
	added []keyValue
	// surveyed are the gaps that all replicas are to have.
	surveyed []*backup.Gap
}

type keyValue struct{ key, value []byte }

func (p *newPartition) String() string {
	return fmt.Sprintf("%s-%d", p.topic.Name, p.log.Partition)
}

func (p *pointPlan) notef(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

func (p *pointPlan) listFileSettings() []string {
	var settings []string
	for _, key := range slices.Sorted(maps.Keys(p.fileSettings)) {
		settings = append(settings, key+"="+p.fileSettings[key])
	}
	return settings
}

func (p *pointPlan) findPartitions(wanted func(*newPartition) bool) []*newPartition {
	var found []*newPartition
	for _, t := range p.topics {
		for _, part := range t.partitions {
			if wanted(part) {
				found = append(found, part)
			}
		}
	}
	return found
}

func (p *pointPlan) findBroker(id int32) int {
	return slices.IndexFunc(p.brokers, func(b placement.Broker) bool { return b.ID == id })
}

func (r *rebuild) chooseBrokers() error {
	if len(r.flags.Brokers) == 0 {
		if !r.isAlone {
			return cli.Failf("--brokers is missing: name all brokers of the new cluster, " +
				"as in --brokers 1,2,3, or with their racks, as in --brokers 1:a,2:b,3:c")
		}
		r.brokers = []placement.Broker{{ID: r.Node.NodeID}}
	}
	for _, word := range r.flags.Brokers {
		number, rack, _ := strings.Cut(word, ":")
		id, err := strconv.ParseUint(number, 10, 31)
		if err != nil || r.findBroker(int32(id)) >= 0 {
			return cli.Failf("--brokers: %.100q is repeated, or is neither ID nor ID:RACK", word)
		}
		if len(r.brokers) > 0 && (rack == "") != (r.brokers[0].Rack == "") {
			return cli.Failf("--brokers must give a rack to all brokers or to none")
		}
		r.brokers = append(r.brokers, placement.Broker{ID: int32(id), Rack: rack})
	}
	slices.SortFunc(r.brokers, func(a, b placement.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return r.checkOwnEntry()
}

func (r *rebuild) checkOwnEntry() error {
	id := r.Node.NodeID
	own := r.findBroker(id)
	rack := r.Static.String("broker.rack")
	switch {
	case own < 0 && r.Node.Broker:
		return cli.Failf("--brokers does not name this broker, which has the id %d", id)
	case own >= 0 && !r.Node.Broker:
		return cli.Failf("--brokers names node %d, which is not a broker", id)
	case own < 0 || r.brokers[own].Rack == rack:
	case r.brokers[own].Rack != "":
		return cli.Failf("--brokers puts broker %d in rack %q, but broker.rack is %q", id, r.brokers[own].Rack, rack)
	case len(r.brokers) > 1:
		r.notef("The replicas are placed without regard to racks. To name those, use --brokers ID:RACK,ID:RACK.")
	}
	return nil
}

// selectTopics adds the schemas to the chosen topics, whose records may not be readable without them.
func (r *rebuild) selectTopics() ([]*backup.Topic, error) {
	include := r.Topics
	isRegistry := func(t backup.Topic) bool { return t.Name == config.RegistryTopic }
	if len(include) > 0 && slices.ContainsFunc(r.point.Topics, isRegistry) {
		include = append(slices.Clone(include), config.RegistryTopic)
	}
	return backupcli.SelectTopics(r.point, include, r.Exclude)
}

func (r *rebuild) planTopics(past *restoreplan.Past, sources []*backup.Topic) error {
	r.planSettings()
	var topics []restoreplan.Topic
	for _, source := range sources {
		topics = append(topics, restoreplan.Topic{Name: source.Name, Source: source})
	}
	r.content = past.Plan(topics, restoreplan.Cluster{
		Brokers: len(r.brokers), Tiering: r.Static.Tiering(),
		Defaults: r.describeDefaults(), Stored: r.settings[clusterResource()],
	}, r.Now)
	r.fileSettings = maps.Clone(r.content.Overruled)
	for _, planned := range r.content.Topics {
		if err := r.placeTopic(planned); err != nil {
			return err
		}
	}
	if len(r.point.ACLs) > 0 && !r.Static.Authorizer() {
		r.content.Warnings = append(r.content.Warnings,
			"without authorizer.class.name, this node ignores the ACLs and lets every client do anything.")
	}
	return r.planGroups()
}

func (p *pointPlan) placeTopic(planned restoreplan.Topic) error {
	source := planned.Source
	request := placement.Request{Partitions: len(source.Logs), ReplicationFactor: min(source.Replicas, len(p.brokers))}
	random := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(source.Name))))
	placed, err := placement.Place(request, p.brokers, random)
	if err != nil {
		return fmt.Errorf("topic %s: %w", source.Name, err)
	}
	t := &newTopic{Topic: planned}
	for i, replicas := range placed {
		t.partitions = append(t.partitions, &newPartition{topic: t, log: source.Logs[i], replicas: replicas})
		for _, id := range replicas {
			p.brokers[p.findBroker(id)].Replicas++
		}
	}
	p.topics = append(p.topics, t)
	return nil
}

// deriveIDs names the plan and its topics after all that decides which records a broker holds. The new cluster's id
// keeps two restores of one point apart in a store of tiered storage.
func (p *pointPlan) deriveIDs(clusterID string) {
	h := sha256.New()
	fmt.Fprintln(h, clusterID, p.point.ClusterID, p.point.Number, p.point.Time.UnixNano(), p.brokers, p.fileSettings)
	fmt.Fprintln(h, p.until.Time.UnixMilli())
	if !p.until.Time.IsZero() {
		fmt.Fprintln(h, p.content.First)
	}
	for _, g := range p.content.Groups {
		for _, o := range g.Offsets {
			fmt.Fprintln(h, g.ID, o.Topic, o.Partition, o.Offset, o.Metadata)
		}
	}
	for _, t := range p.topics {
		for _, part := range t.partitions {
			fmt.Fprintln(h, part, part.replicas, part.log.Start, part.log.End, part.log.Last)
			for _, gap := range part.surveyed {
				fmt.Fprintln(h, gap.From, gap.To)
			}
		}
	}
	random := rand.NewChaCha8([sha256.Size]byte(h.Sum(nil)))
	p.origin = format.NamePlan(uuid.Random(random))
	for _, t := range p.topics {
		t.id = uuid.Random(random)
	}
}
