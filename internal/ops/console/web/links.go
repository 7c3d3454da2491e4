package web

import "weir/internal/ops/console/ui"

// The pages that other areas link to.
const (
	TopicPath     = "/topics/topic"
	PartitionPath = "/topics/partition"
	GroupPath     = "/groups/group"
	ReadersPath   = "/topics/groups"
	MovePath      = "/topics/move"
	LeaderPath    = "/topics/leader"
	BrokerPath    = "/brokers/broker"
	MovesPath     = "/brokers/moves"
	QuotaPath     = "/security/quota"
)

// TopicURL returns the address of a topic's page.
func TopicURL(topic string) string { return ui.URL(TopicPath, "name", topic) }

// PartitionURL returns the address of a partition's page.
func PartitionURL(topic string, partition int32) string {
	return ui.URL(PartitionPath, "name", topic, "partition", ui.ID(partition))
}

// BrokerURL returns the address of a broker's page.
func BrokerURL(id int32) string { return ui.URL(BrokerPath, "id", ui.ID(id)) }

// GroupURL returns the address of a group's page.
func GroupURL(id string) string { return ui.URL(GroupPath, "id", id) }
