package api

import "weir/internal/common/config"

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
	n.NearRacks, err = s.SelectsNearReplicas()
	return err
}

// Configure reads the timeout.
func (m *Markers) Configure(s *config.Static) { m.Timeout = s.Millis("request.timeout.ms") }

// createdTopics is the form of topics that this broker creates for its clients:
// what its own file says, else what the active controller's says.
func createdTopics(s *config.Static) NewTopic {
	return NewTopic{Partitions: s.FixedOr("num.partitions", -1), Replicas: int16(s.FixedOr("default.replication.factor", -1))}
}
