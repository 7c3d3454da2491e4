package convert

import (
	"encoding/json"
	"math"
	"strings"

	"weir/internal/common/protocol/records"
)

const titleReassignment = "a reassignment is running"

const finishReassignment = "let it finish, or cancel it, while the brokers run"

func (c *converter) readClusterID() bool {
	const path = "/cluster/id"
	n := c.root.find("cluster", "id")
	if n == nil || c.root.find("brokers", "topics") == nil {
		c.report(Blocker, "no cluster of Apache Kafka 0.11 or later is stored here", path+" or /brokers/topics is missing",
			"check the chroot, which is the path at the end of zookeeper.connect")
		return false
	}
	o := parseVersioned(n.Data, 1)
	c.export.ClusterID = o.text("id")
	if id := c.export.ClusterID; id == "" || strings.ContainsFunc(id, func(r rune) bool { return r <= ' ' || r > '~' }) {
		o.fail("the id is empty, or has other characters than printable ASCII")
	}
	return c.accept(path, o)
}

// checkOperations reports what the cluster is in the middle of.
func (c *converter) checkOperations() {
	c.result.LiveBrokers = c.root.find("brokers", "ids").names()
	const title, remedy = "a migration to KRaft has begun", "finish it, and Weir takes over the KRaft nodes; or revert it as Kafka's manual says"
	if !c.root.find("migration").isEmpty() { // zookeeper-security-migration.sh creates an empty one
		c.report(Blocker, title, "/migration exists", remedy+". If it was reverted already, delete this znode")
	}
	if n := c.root.find("controller"); !n.isEmpty() {
		if epoch, ok := optional[int64](parseObject(n.Data), "kraftControllerEpoch"); ok && epoch >= 0 {
			c.report(Blocker, title, "/controller names a KRaft controller", remedy)
		}
	}
	if c.root.find("admin", "reassign_partitions") != nil {
		c.report(Blocker, titleReassignment, "/admin/reassign_partitions exists", finishReassignment)
	}
	if c.root.find("admin", "preferred_replica_election") != nil {
		c.report(Advice, "a pending election is left out", "/admin/preferred_replica_election", "request it again after the start")
	}
	if n := c.root.find("feature"); !n.isEmpty() {
		o := parseVersioned(n.Data, 2)
		optional[int](o, "status")
		features, _ := optional[map[string]json.RawMessage](o, "features")
		if c.accept("/feature", o) {
			for _, name := range (&object{unread: features}).unknown() {
				c.report(Risk, "finalized features are left out", name, "Apache Kafka finalizes none in ZooKeeper")
			}
		}
	}
}

func (c *converter) convertProducerIDs() {
	const path = "/latest_producer_id_block"
	n := c.root.find(path[1:])
	if n == nil {
		c.report(Blocker, "the producer ids in use are unknown", path+" is missing", "every broker of Apache Kafka 0.11 or later creates it at its start")
	}
	if n.isEmpty() { // no id was ever allocated
		return
	}
	o := parseVersioned(n.Data, 1)
	optional[json.Number](o, "broker")
	optional[json.Number](o, "block_start")
	end, err := required[json.Number](o, "block_end").Int64()
	if err != nil || end < 0 || end == math.MaxInt64 {
		o.fail("block_end is not a producer id")
	}
	if c.accept(path, o) {
		c.emit(records.Versioned{Record: &records.ProducerIdsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: end + 1}})
	}
}
