package convert

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// metadataTopic is the name of KRaft's own log.
const metadataTopic = "__cluster_metadata"

type assignment struct {
	id          uuid.UUID // zero before Kafka 2.8
	replicas    [][]int32 // by partition
	reassigning bool
}

func (c *converter) convertTopics() {
	topics := c.root.find("brokers", "topics")
	if len(topics.Children) == 0 {
		c.report(Risk, "the cluster has no topics", "/brokers/topics is empty", "check the chroot, which is the path at the end of zookeeper.connect")
	}
	deletes := config.IsTrue(cmp.Or(c.export.Settings["delete.topic.enable"], "true"))
	for name, n := range topics.all() {
		const title = "topics that are marked for deletion"
		switch marked := c.root.find("admin", "delete_topics", name) != nil; {
		case marked && deletes:
			c.export.Deleted = append(c.export.Deleted, name)
			c.report(Risk, title, name, "they are left out; to keep one, delete its znode in /admin/delete_topics before the export")
			continue
		case marked:
			c.report(Advice, title, name, "they are kept, because delete.topic.enable is false")
		}
		c.convertTopic(name, n)
	}
	for _, name := range slices.Sorted(maps.Keys(c.export.LeaderEpochs)) {
		if topics.find(name) == nil {
			c.report(Blocker, "--leader-epoch names topics that do not exist", name, "correct the name")
		}
	}
}

func (c *converter) convertTopic(name string, n *Node) {
	path := "/brokers/topics/" + name
	a, err := parseAssignment(n.Data)
	if why := config.InvalidTopicName(name); why != "" {
		err = errors.New(why)
	} else if name == metadataTopic {
		err = errors.New("KRaft reserves this name")
	}
	if err != nil {
		c.refuse(path, err)
		return
	}
	if a.reassigning {
		c.report(Blocker, titleReassignment, "topic "+name, finishReassignment)
	}
	if a.id.IsZero() { // the zxid tells this topic from an earlier one of the same name
		a.id, c.export.GeneratedIDs[name] = c.deriveID("topic", name, strconv.FormatInt(n.Created, 10)), true
	}
	if err := c.delta.Replay(records.Versioned{Record: &records.TopicRecord{Name: name, TopicID: a.id}}); err != nil {
		c.refuse(path, fmt.Errorf("another topic has the id %s", a.id))
		return
	}
	c.topics[name] = len(a.replicas)
	for _, child := range n.find("partitions").names() {
		if i, ok := parseID(child); !ok || int(i) >= len(a.replicas) { // it may hold records, which would be out of reach
			c.refuse(path+"/partitions/"+child, errors.New("the topic's assignment has no such partition"))
		}
	}
	features := image.NewFeatures(MetadataVersion, nil)
	for i, replicas := range a.replicas {
		number := strconv.Itoa(i)
		p := &image.Partition{Replicas: replicas, Leader: image.NoLeader}
		for range replicas {
			p.Directories = append(p.Directories, uuid.DirMigrating)
		}
		if state := n.find("partitions", number, "state"); state == nil {
			p.ISR = replicas
			c.report(Advice, "partitions that never had a leader", name+"-"+number, "any of their replicas may lead")
		} else {
			c.readState(p, state, path+"/partitions/"+number+"/state", name+"-"+number)
		}
		p.LeaderEpoch = max(p.LeaderEpoch, c.export.LeaderEpochs[name])
		c.emit(p.Record(image.PartitionID{Topic: a.id, Partition: int32(i)}, features))
	}
}

// parseAssignment refuses unknown fields: in other distributions they change which replicas count.
func parseAssignment(data []byte) (assignment, error) {
	var a assignment
	o := parseVersioned(data, 3)
	partitions := required[map[string][]brokerID](o, "partitions")
	for _, field := range []string{"adding_replicas", "removing_replicas"} {
		moves, _ := optional[map[string][]brokerID](o, field)
		for _, ids := range moves {
			a.reassigning = a.reassigning || len(ids) > 0
		}
	}
	if text, ok := optional[string](o, "topic_id"); ok {
		var err error
		if a.id, err = uuid.Parse(text); err != nil || a.id.Reserved() {
			o.fail("topic_id is not a topic id")
		}
	}
	if len(partitions) == 0 {
		o.fail("the topic has no partitions")
	}
	for i := range len(partitions) {
		ids := partitions[strconv.Itoa(i)]
		replicas := distinct(ids)
		if len(ids) == 0 {
			o.fail("partition %d is missing or has no replicas", i)
		} else if len(replicas) < len(ids) {
			o.fail("partition %d has two replicas on one broker", i)
		}
		a.replicas = append(a.replicas, replicas)
	}
	return a, o.finishStrictly()
}

func distinct(ids []brokerID) []int32 {
	var list []int32
	seen := map[brokerID]bool{}
	for _, id := range ids {
		if !seen[id] {
			list, seen[id] = append(list, int32(id)), true
		}
	}
	return list
}

// readState keeps the ISR as it is, because the other replicas may lack acknowledged records. The partition loses its
// leader, which raises the leader epoch.
func (c *converter) readState(p *image.Partition, n *Node, path, partition string) {
	o := parseVersioned(n.Data, 1)
	optional[int32](o, "controller_epoch")
	required[int32](o, "leader")
	epoch, isr := required[int32](o, "leader_epoch"), distinct(required[[]brokerID](o, "isr"))
	recovery, _ := optional[int8](o, "leader_recovery_state")
	if epoch < 0 || epoch >= math.MaxInt32-1 || n.Version < 0 || recovery < 0 || recovery > 1 {
		o.fail("an epoch or leader_recovery_state is out of range")
	}
	if !c.accept(path, o) {
		return
	}
	p.LeaderEpoch, p.PartitionEpoch, p.Recovering = epoch+1, n.Version, recovery == 1
	assigned := map[int32]bool{}
	for _, id := range p.Replicas {
		assigned[id] = true
	}
	for _, id := range isr {
		if assigned[id] {
			p.ISR = append(p.ISR, id)
		} else {
			c.report(Advice, "ISRs with a broker that is not a replica", partition, fmt.Sprintf("broker %d is left out", id))
		}
	}
	switch {
	case len(p.ISR) == 0:
		c.report(Risk, "partitions without an in-sync replica", partition,
			"they get a leader only by an unclean election, which may lose records; if the stop emptied the ISR, start Kafka, turn unclean.leader.election.enable off and stop it again")
	case len(p.ISR) == 1 && len(p.Replicas) > 1:
		c.report(Advice, "partitions with one in-sync replica", partition, fmt.Sprintf("they have no leader until broker %d starts", p.ISR[0]))
	}
}
