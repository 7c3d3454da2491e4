// Package software recognizes client libraries by the name and version in their ApiVersions requests (KIP-511).
// One table in quirks.go holds what brokers know about each of them.
package software

import "weir/internal/common/base/meaning"

// ReportKey is the broker key under which DescribeConfigs returns Connections as JSON, if a request names it.
const ReportKey meaning.Report[Connections] = meaning.ReportClientLibraries

// How Weir introduces itself in ApiVersions.
const (
	WeirName = "weir"
	// NodeVersion is the same in every release, because released nodes recognize each other by it.
	NodeVersion = "4.3.1"
)

// Library is a family of clients with the same settings.
type Library string

// The libraries. Other includes those that give no name, such as kafka-go and KafkaJS.
const (
	Weir        Library = "weir"
	Java        Library = "Java"
	Librdkafka  Library = "librdkafka"
	FranzGo     Library = "franz-go"
	Sarama      Library = "Sarama"
	KafkaPython Library = "kafka-python"
	Other       Library = "other"
)

// Connections counts the open connections of each library.
type Connections map[Library]int
