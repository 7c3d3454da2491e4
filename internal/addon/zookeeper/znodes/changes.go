package znodes

import (
	"maps"
	"slices"
	"strings"

	"weir/internal/node/metadata/image"
)

type changeType uint8

const (
	created  changeType = iota + 1 // with all its descendants
	deleted                        // with all its descendants
	replaced                       // deleted and created again
	modified
)

// event is a change of one znode below the chroot.
type event struct {
	path   string
	change changeType
}

type differ struct {
	old, new *Tree
	events   []event
}

// changes lists what a delta did to the znodes. It visits only what the delta names, and all quotas if one of them changed.
func changes(old, next *Tree, delta *image.Delta) []event {
	d := differ{old: old, new: next}
	d.diffBrokers(delta.ChangedBrokers())
	d.diffVoters()
	d.diffTopics(delta)
	for _, r := range delta.ChangedConfigs() {
		d.diffConfigs(r)
	}
	if delta.ClientQuotasChanged() {
		d.diffQuotas()
	}
	before, after := old.img.NextProducerID(), next.img.NextProducerID()
	d.compare(pathProducerIDBlock, before > 0, after > 0, before != after)
	d.compare(pathControllerEpoch, true, true, old.img.Epoch != next.img.Epoch)
	return d.events
}

func (d *differ) add(path string, change changeType) {
	d.events = append(d.events, event{path, change})
}

func (d *differ) compare(path string, existed, exists, differs bool) {
	switch {
	case !existed && exists:
		d.add(path, created)
	case existed && !exists:
		d.add(path, deleted)
	case exists && differs:
		d.add(path, modified)
	}
}

func (d *differ) diffBrokers(ids []int32) {
	if len(ids) == 0 {
		return
	}
	for _, id := range ids {
		path, before, after := pathBrokers+"/"+formatID(id), d.old.liveBroker(id), d.new.liveBroker(id)
		// A broker that changed and is the same again was fenced in between, which clients of other nodes may have seen.
		if before != nil && after != nil && (before.Epoch != after.Epoch || before.Equal(after)) {
			d.add(path, created)
		} else {
			d.compare(path, before != nil, after != nil, false)
		}
	}
	before, after := d.old.controller(), d.new.controller()
	if before != nil && after != nil && (before.ID != after.ID || before.Epoch != after.Epoch) {
		d.add(pathController, replaced)
	} else {
		d.compare(pathController, before != nil, after != nil, false)
	}
}

func (d *differ) diffVoters() {
	for _, v := range d.old.voters {
		w, exists := d.new.voter(v.ID)
		d.compare(pathVoters+"/"+formatID(v.ID), true, exists, !v.equal(w))
	}
	for _, v := range d.new.voters {
		_, existed := d.old.voter(v.ID)
		d.compare(pathVoters+"/"+formatID(v.ID), existed, true, false)
	}
}

func (d *differ) diffTopics(delta *image.Delta) {
	targetsChanged := false
	for _, t := range delta.DeletedTopics() {
		d.add(pathTopics+"/"+t.Name, deleted)
		d.add(pathTopicConfigs+"/"+t.Name, deleted)
		for _, p := range t.Partitions() {
			targetsChanged = targetsChanged || p.IsReassigning()
		}
	}
	for _, id := range delta.ChangedTopics() {
		t, ok := d.new.img.TopicByID(id)
		if !ok {
			continue
		}
		ids := delta.ChangedPartitions(id)
		old, existed := d.old.img.TopicByID(id)
		if existed {
			d.diffPartitions(old, t, ids)
		} else {
			d.add(pathTopics+"/"+t.Name, created)
			d.add(pathTopicConfigs+"/"+t.Name, created)
		}
		for _, i := range ids {
			partition := image.PartitionID{Topic: id, Partition: i}
			targetsChanged = targetsChanged || !slices.Equal(target(d.old.img.Partition(partition)), target(d.new.img.Partition(partition)))
		}
	}
	if targetsChanged {
		d.compare(pathReassignment, d.old.reassigning(), d.new.reassigning(), true)
	}
}

func (d *differ) diffPartitions(old, t *image.Topic, ids []int32) {
	assignmentChanged := false
	for _, id := range ids {
		path := pathTopics + "/" + t.Name + "/partitions/" + formatID(id)
		before, existed := old.Partition(id)
		after, _ := t.Partition(id)
		if existed {
			d.add(path+"/state", modified) // at least its version
		} else {
			d.add(path, created)
		}
		assignmentChanged = assignmentChanged || !existed || !slices.Equal(before.Replicas, after.Replicas)
	}
	d.compare(pathTopics+"/"+t.Name, true, true, assignmentChanged)
}

func (d *differ) diffConfigs(r image.Resource) {
	switch r.Type {
	case image.ResourceTopic:
		_, existed := d.old.img.Topic(r.Name)
		if _, exists := d.new.img.Topic(r.Name); existed && exists {
			d.add(pathTopicConfigs+"/"+r.Name, modified)
		}
	case image.ResourceBroker:
		before, after := d.old.brokerConfigs(r.Name), d.new.brokerConfigs(r.Name)
		// Equal values were changed and changed back, unless only hidden ones differ.
		reverted := maps.Equal(d.old.img.Configs(r.Type, r.Name), d.new.img.Configs(r.Type, r.Name))
		if name, ok := brokerConfigName(r.Name); ok {
			d.compare(pathBrokerConfigs+"/"+name, len(before) > 0, len(after) > 0, reverted || !maps.Equal(before, after))
		}
	}
}

func (d *differ) diffQuotas() {
	hasParent := func(index map[string]quotaZnode, path string) bool {
		parent := path[:strings.LastIndexByte(path, '/')]
		_, ok := index[parent]
		return ok || parent == pathUserConfigs || parent == pathClientConfigs
	}
	for path, before := range d.old.quotas {
		if after, exists := d.new.quotas[path]; hasParent(d.new.quotas, path) {
			d.compare(path, true, exists, !maps.Equal(before.values, after.values))
		}
	}
	for path := range d.new.quotas {
		if _, existed := d.old.quotas[path]; !existed && hasParent(d.old.quotas, path) {
			d.add(path, created)
		}
	}
}
