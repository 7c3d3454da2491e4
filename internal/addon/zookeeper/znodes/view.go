package znodes

import (
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper/jute"
	"weir/internal/node/metadata/image"
)

// Access decides what one client may read.
type Access interface {
	Topic(op kmsg.ACLOperation, name string) bool
	Cluster(op kmsg.ACLOperation) bool
}

// View is the part of a tree that one client may see. Paths are absolute.
type View struct {
	*Tree
	Access Access // nil: everything
	// HidesNames leaves only what a broker or a tool needs to find the cluster.
	HidesNames bool
	// Floor is the lowest zxid in any stat. Nodes stamp the same change differently, so a client that has reconnected may have
	// seen any zxid up to its last one on any znode.
	Floor int64
}

func (v View) permitsTopic(op kmsg.ACLOperation, name string) bool {
	return v.Access == nil || v.Access.Topic(op, name)
}

func (v View) permitsCluster(op kmsg.ACLOperation) bool {
	return v.Access == nil || v.Access.Cluster(op)
}

func (v View) seesTopic(name string) bool {
	_, ok := v.img.Topic(name)
	return ok && v.permitsTopic(kmsg.ACLOperationDescribe, name)
}

// isPublic is false for the list of topics, because an empty one would make a joining broker take the cluster for new.
func (n node) isPublic() bool {
	switch n.kind {
	case aboveChroot, clusterID, controllerEpoch, activeController, voter, broker:
		return true
	}
	return n.kind == directory && n.path != pathTopics
}

// exists requires the rights that the Kafka request for the same information requires.
func (v View) exists(n node) bool {
	if v.HidesNames && !n.isPublic() {
		return false
	}
	switch n.kind {
	case aboveChroot, directory, clusterID, controllerEpoch:
		return true
	case activeController:
		return v.controller() != nil
	case producerIDBlock:
		return v.img.NextProducerID() > 0 && v.permitsCluster(kmsg.ACLOperationDescribe)
	case voter:
		_, ok := v.voter(n.id)
		return ok && v.permitsCluster(kmsg.ACLOperationDescribe)
	case broker:
		return v.liveBroker(n.id) != nil
	case topic, partitionList:
		return v.seesTopic(n.name)
	case partition, partitionState:
		return v.partition(n.name, n.id) != nil && v.seesTopic(n.name)
	case topicConfig:
		return v.seesTopic(n.name) && v.permitsTopic(kmsg.ACLOperationDescribeConfigs, n.name)
	case brokerConfig:
		return len(v.brokerConfigs(n.name)) > 0 && v.permitsCluster(kmsg.ACLOperationDescribeConfigs)
	case quotaConfig, userClientList:
		_, ok := v.quotas[n.path]
		return ok && v.permitsCluster(kmsg.ACLOperationDescribeConfigs)
	case reassignment:
		return v.reassigning() && v.permitsCluster(kmsg.ACLOperationDescribe)
	}
	return false
}

// Stat returns a znode's metadata without DataLength and NumChildren, or false if it does not exist.
func (v View) Stat(path string) (jute.Stat, bool) {
	n := v.parse(path)
	if !v.exists(n) {
		return jute.Stat{}, false
	}
	s := newStamp(v.stamps.created)
	if n.kind != aboveChroot {
		s = v.stamps.find(n.path)
	}
	changed := s.modified
	if v.floor.zxid > changed.zxid {
		changed = v.floor
	}
	stat := jute.Stat{
		Czxid: max(s.created.zxid, v.Floor), Ctime: s.created.timeMs,
		Mzxid: max(changed.zxid, v.Floor), Mtime: changed.timeMs,
		Pzxid: max(s.listed, v.floor.zxid, v.Floor),
	}
	if v.Access != nil && n.kind == directory {
		stat.Pzxid = max(stat.Pzxid, v.aclZxid)
	}
	stat.Version, stat.Cversion = Version(stat.Mzxid), Version(stat.Pzxid)
	switch n.kind {
	case partitionState:
		stat.Version = v.partition(n.name, n.id).PartitionEpoch
	case broker:
		stat.EphemeralOwner = v.liveBroker(n.id).Epoch + 1
	case activeController:
		stat.EphemeralOwner = v.controller().Epoch + 1
	}
	return stat, true
}

// Version returns the version of data or children that changed at zxid. It wraps after 2^31 metadata records.
func Version(zxid int64) int32 { return int32(zxid & math.MaxInt32) }

// hasVersion reports whether a znode that exists is unchanged since a client read that version. One that was read before a
// reconnect lies between this node's stamp of the last change and the floor.
func (v View) hasVersion(path string, version int32) bool {
	shown, _ := v.Stat(path)
	own, _ := View{Tree: v.Tree, Access: v.Access}.Stat(path)
	return version == shown.Version || own.Version <= version && version < shown.Version
}

// Filtered reports whether ACLs decide which children of a znode a client sees.
func (v View) Filtered(path string) bool { return v.Access != nil && v.parse(path).kind == directory }

// HidesControllers reports whether path is the list of controllers, and the client may not see them.
func (v View) HidesControllers(path string) bool {
	if v.Access == nil {
		return false
	}
	n := v.parse(path)
	return n.kind == directory && n.path == pathVoters && !v.permitsCluster(kmsg.ACLOperationDescribe)
}

// Children returns the names of a znode's children. The caller does not modify them.
func (v View) Children(path string) []string {
	n := v.parse(path)
	if !v.exists(n) {
		return nil
	}
	switch n.kind {
	case aboveChroot:
		name, _, _ := strings.Cut(v.chroot[len(n.path)+1:], "/")
		return []string{name}
	case directory:
		return slices.DeleteFunc(v.candidates(n.path), func(name string) bool { return !v.exists(parseBelow(n.path + "/" + name)) })
	case topic:
		return []string{"partitions"}
	case partitionList:
		t, _ := v.img.Topic(n.name)
		names := make([]string, 0, t.NumPartitions())
		for id := range t.Partitions() {
			names = append(names, formatID(id))
		}
		return names
	case partition:
		return []string{"state"}
	case quotaConfig, userClientList:
		return v.quotas[n.path].children
	}
	return nil
}

// candidates returns a new slice with the children that a directory may have.
func (t *Tree) candidates(dir string) []string {
	names, _ := fixedChildren(dir)
	switch dir {
	case pathVoters:
		for _, v := range t.voters {
			names = append(names, formatID(v.ID))
		}
	case pathBrokers:
		for b := range t.img.Brokers() {
			names = append(names, formatID(b.ID))
		}
	case pathTopics, pathTopicConfigs:
		for topic := range t.img.Topics() {
			names = append(names, topic.Name)
		}
	case pathBrokerConfigs:
		for r := range t.img.ConfigResources() {
			if name, ok := brokerConfigName(r.Name); ok && r.Type == image.ResourceBroker {
				names = append(names, name)
			}
		}
	case pathClientConfigs, pathUserConfigs:
		names = slices.Clone(t.quotas[dir].children)
	}
	return names
}

func brokerConfigName(resource string) (string, bool) {
	if resource == "" {
		return defaultEntity, true
	}
	_, ok := parseID(resource)
	return resource, ok
}
