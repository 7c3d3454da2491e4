// Package topics is the console's list of topics, their partitions and configuration, and the changes to them.
//
//	topic.go        a topic's metadata, health and page header
//	offsets.go      the log ends of replicas
//	storage.go      sizes and drains
//	moves.go        running reassignments, and the replication factor during them
//	list.go         the list of topics
//	details.go      its record counts, rates and retention
//	partitions.go   a topic's partitions
//	partition.go    one partition, and why it is unhealthy
//	usage.go        its writers, readers and last use
//	config.go       the configuration and changes to it
//	changes.go      create, add partitions, delete
//	empty.go        delete all records
//	replication.go  change the replication factor
package topics

import (
	_ "embed"

	"weir/internal/ops/console/web"
)

//go:embed topics.css
var stylesheet []byte

// Register adds the area's pages.
func Register(r *web.Router) {
	r.Asset("/assets/topics.css", stylesheet)
	r.Page("/topics", listPage)
	r.Page(web.TopicPath, partitionsPage)
	r.Page(web.PartitionPath, partitionPage)
	r.Region("/topics/diagnosis", diagnosisRegion)
	r.Page(usagePath, usagePage)
	r.Region(usageRegionPath, usageRegion)
	r.Page("/topics/config", configPage)
	r.Change("/topics/create", createForm, planCreate)
	r.Change("/topics/configure", configureForm, planConfigure)
	r.Change("/topics/add-partitions", addPartitionsForm, planAddPartitions)
	r.Change("/topics/replication", replicationForm, planReplication)
	r.Change("/topics/empty", nil, planEmpty)
	r.Change("/topics/delete", nil, planDelete)
}
