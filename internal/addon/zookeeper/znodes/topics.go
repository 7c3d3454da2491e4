package znodes

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// replicaList is a JSON array of broker ids. Pointers keep a null from being read as broker 0.
type replicaList []*int32

func (l replicaList) ids() ([]int32, bool) {
	if len(l) == 0 || slices.Contains(l, nil) {
		return nil, false
	}
	ids := make([]int32, len(l))
	for i, id := range l {
		ids[i] = *id
	}
	return ids, true
}

// decodeAssignment returns the replicas of each partition in a topic's znode.
func decodeAssignment(data []byte) ([][]int32, error) {
	var doc struct {
		Partitions map[string]replicaList `json:"partitions"`
	}
	if err := decode(data, &doc); err != nil {
		return nil, err
	}
	if len(doc.Partitions) == 0 {
		return nil, invalid(`the data has no partitions; example: {"version":1,"partitions":{"0":[1,2]}}`)
	}
	assignment := make([][]int32, len(doc.Partitions))
	for i := range assignment {
		var ok bool
		if assignment[i], ok = doc.Partitions[formatID(int32(i))].ids(); !ok {
			return nil, invalid("partitions are numbered from 0 without gaps, but partition %d has no list of replicas", i)
		}
	}
	return assignment, nil
}

func (p *Plan) createTopic(n node, data []byte) (kmsg.Request, error) {
	assignment, err := decodeAssignment(data)
	if err != nil {
		return nil, err
	}
	pending, ok := p.Session.pending[n.name]
	if !ok && p.Session.Resumed {
		return nil, invalid("the client has reconnected, so the topic's configuration may be lost; run the command again")
	}
	delete(p.Session.pending, n.name)
	t := kmsg.CreateTopicsRequestTopic{Topic: n.name, NumPartitions: -1, ReplicationFactor: -1}
	for i, replicas := range assignment {
		t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	for _, key := range slices.Sorted(maps.Keys(pending.values)) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(pending.values[key])})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, t)
	return req, nil
}

func (p *Plan) growTopic(n node, data []byte) (kmsg.Request, error) {
	assignment, err := decodeAssignment(data)
	if err != nil {
		return nil, err
	}
	t, _ := p.view.img.Topic(n.name)
	if len(assignment) < t.NumPartitions() {
		return nil, invalid("the topic has %d partitions, and none can be removed", t.NumPartitions())
	}
	for i, current := range t.Partitions() {
		if !slices.Equal(current.Replicas, assignment[i]) {
			return nil, invalid("partition %d has the replicas %v; to move it, use kafka-reassign-partitions.sh", i, current.Replicas)
		}
	}
	if len(assignment) == t.NumPartitions() {
		return nil, nil
	}
	row := kmsg.CreatePartitionsRequestTopic{Topic: n.name, Count: int32(len(assignment))}
	for _, replicas := range assignment[t.NumPartitions():] {
		row.Assignment = append(row.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: replicas})
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = append(req.Topics, row)
	return req, nil
}

// deleteTopic names the topic by id, so that a repeated request cannot delete a newer topic of the same name.
func (p *Plan) deleteTopic(n node, _ []byte) (kmsg.Request, error) {
	if !p.view.seesTopic(n.name) {
		return nil, invalid("the topic does not exist, or the client may not describe it")
	}
	t, _ := p.view.img.Topic(n.name)
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: t.ID}}
	return req, nil
}

type partitionEntry struct {
	Topic     string      `json:"topic"`
	Partition *int32      `json:"partition"`
	Replicas  replicaList `json:"replicas"`
}

// decodePartitions reads the list in an admin znode, by topic. Each partition exists and is named once.
func (p *Plan) decodePartitions(data []byte) (map[string][]partitionEntry, error) {
	var doc struct {
		Partitions []partitionEntry `json:"partitions"`
	}
	if err := decode(data, &doc); err != nil {
		return nil, err
	}
	if doc.Partitions == nil {
		return nil, invalid(`the data has no "partitions" list`)
	}
	type key struct {
		topic string
		id    int32
	}
	byTopic, seen := map[string][]partitionEntry{}, map[key]bool{}
	for _, e := range doc.Partitions {
		switch {
		case e.Partition == nil:
			return nil, invalid(`an entry of topic %q has no "partition"`, e.Topic)
		case !p.view.seesTopic(e.Topic) || p.view.partition(e.Topic, *e.Partition) == nil:
			return nil, invalid("partition %s-%d does not exist, or the client may not describe it", e.Topic, *e.Partition)
		case seen[key{e.Topic, *e.Partition}]:
			return nil, invalid("partition %s-%d is listed twice", e.Topic, *e.Partition)
		}
		seen[key{e.Topic, *e.Partition}] = true
		byTopic[e.Topic] = append(byTopic[e.Topic], e)
	}
	return byTopic, nil
}

// reassign checks the whole plan first, because the controller would start the valid part of it.
func (p *Plan) reassign(_ node, data []byte) (kmsg.Request, error) {
	if !p.view.permitsCluster(kmsg.ACLOperationDescribe) {
		return nil, forbidden("without DESCRIBE on the cluster, --verify would miss the reassignment in progress")
	}
	byTopic, err := p.decodePartitions(data)
	if err != nil || len(byTopic) == 0 {
		return nil, err
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	for _, name := range slices.Sorted(maps.Keys(byTopic)) {
		row := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: name}
		for _, e := range byTopic[name] {
			replicas, err := p.checkReplicas(e)
			if err != nil {
				return nil, err
			}
			row.Partitions = append(row.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: *e.Partition, Replicas: replicas})
		}
		req.Topics = append(req.Topics, row)
	}
	return req, nil
}

func (p *Plan) checkReplicas(e partitionEntry) ([]int32, error) {
	replicas, ok := e.Replicas.ids()
	if !ok {
		return nil, invalid("partition %s-%d has no list of replicas", e.Topic, *e.Partition)
	}
	for i, id := range replicas {
		if _, ok := p.view.img.Broker(id); !ok {
			return nil, invalid("partition %s-%d: broker %d is not registered", e.Topic, *e.Partition, id)
		}
		if slices.Contains(replicas[:i], id) {
			return nil, invalid("partition %s-%d: broker %d is listed twice", e.Topic, *e.Partition, id)
		}
	}
	return replicas, nil
}

func (p *Plan) elect(_ node, data []byte) (kmsg.Request, error) {
	byTopic, err := p.decodePartitions(data)
	if err != nil || len(byTopic) == 0 { // a request without topics would mean all of them
		return nil, err
	}
	req := kmsg.NewPtrElectLeadersRequest()
	for _, name := range slices.Sorted(maps.Keys(byTopic)) {
		row := kmsg.ElectLeadersRequestTopic{Topic: name}
		for _, e := range byTopic[name] {
			row.Partitions = append(row.Partitions, *e.Partition)
		}
		req.Topics = append(req.Topics, row)
	}
	return req, nil
}
