package api

import (
	"fmt"

	"weir/internal/config"
)

// Configure reads the settings of the handlers that a node with these roles serves.
func (n *Node) Configure(s *config.Static, roles *config.Node) error {
	n.Unstable, n.TokenSecret = s.Bool("unstable.api.versions.enable"), s.String("delegation.token.secret.key")
	n.BrokerOnly = !roles.Controller
	if !roles.Broker {
		return nil
	}
	n.GroupTopic, n.TxnTopic, n.ShareStateTopic = offsetsTopic(s), txnTopic(s), ShareStateTopic(s)
	n.TxnBackoff = s.Millis("add.partitions.to.txn.retry.backoff.ms")
	n.TxnBackoffMax = min(s.Millis("add.partitions.to.txn.retry.backoff.max.ms"), s.Millis("request.timeout.ms"))
	n.AutoCreateTopics, n.CreatedTopics = s.Bool("auto.create.topics.enable"), createdTopics(s)
	n.FetchMaxBytes, n.SessionSlots = int(s.Int("fetch.max.bytes")), int(s.Int("max.incremental.fetch.session.cache.slots"))
	n.MaxPartitions = s.Int("max.request.partition.size.limit")
	var err error
	n.NearRacks, err = nearRacks(s)
	return err
}

// Configure reads the timeout.
func (m *Markers) Configure(s *config.Static) { m.Timeout = s.Millis("request.timeout.ms") }

// nearRacks reads replica.selector.class, of which Kafka brings two.
func nearRacks(s *config.Static) (bool, error) {
	const near, leader = "org.apache.kafka.common.replica.RackAwareReplicaSelector", "org.apache.kafka.common.replica.LeaderSelector"
	if s.Null("replica.selector.class") {
		return false, nil
	}
	switch c := s.String("replica.selector.class"); c {
	case near:
		return true, nil
	case leader, "":
		return false, nil
	default:
		return false, fmt.Errorf("replica.selector.class=%s: Weir runs no Java classes, it knows %s and %s", c, near, leader)
	}
}

// createdTopics is the form of topics that this broker creates for its clients:
// what its own file says, else what the active controller's says.
func createdTopics(s *config.Static) NewTopic {
	return NewTopic{Partitions: s.FixedOr("num.partitions", -1), Replicas: int16(s.FixedOr("default.replication.factor", -1))}
}
