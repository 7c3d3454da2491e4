package adminlog

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
)

func createTopics(c *changes, req *kmsg.CreateTopicsRequest, res *kmsg.CreateTopicsResponse) {
	asked := map[string]kmsg.CreateTopicsRequestTopic{}
	for _, t := range req.Topics {
		asked[t.Topic] = t
	}
	for _, t := range res.Topics {
		q := asked[t.Topic]
		var configs []string
		for _, kv := range q.Configs {
			configs = append(configs, showConfig(kmsg.ConfigResourceTypeTopic, kv.Name, kv.Value))
		}
		c.add(t.ErrorCode, "create_topic", "topic", t.Topic, // old responses lack the numbers
			"partition_count", max(t.NumPartitions, q.NumPartitions), "replication_factor", max(t.ReplicationFactor, q.ReplicationFactor), "configs", configs)
	}
}

func deleteTopics(c *changes, _ *kmsg.DeleteTopicsRequest, res *kmsg.DeleteTopicsResponse) {
	for _, t := range res.Topics {
		c.add(t.ErrorCode, "delete_topic", "topic", valueOr(t.Topic, uuid.UUID(t.TopicID).String()))
	}
}

func createPartitions(c *changes, req *kmsg.CreatePartitionsRequest, res *kmsg.CreatePartitionsResponse) {
	counts := map[string]int32{}
	for _, t := range req.Topics {
		counts[t.Topic] = t.Count
	}
	for _, t := range res.Topics {
		c.add(t.ErrorCode, "add_partitions", "topic", t.Topic, "partition_count", counts[t.Topic])
	}
}

func deleteRecords(c *changes, _ *kmsg.DeleteRecordsRequest, res *kmsg.DeleteRecordsResponse) {
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			c.addPartition(p.ErrorCode, "delete_records", partition{t.Topic, p.Partition}, p.LowWatermark)
		}
	}
}

func electLeaders(c *changes, req *kmsg.ElectLeadersRequest, res *kmsg.ElectLeadersResponse) {
	action := "elect_preferred"
	if req.ElectionType != 0 {
		action = "elect_unclean"
	}
	if res.ErrorCode != 0 && len(res.Topics) == 0 {
		c.add(res.ErrorCode, action)
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			c.addPartition(cmp.Or(res.ErrorCode, p.ErrorCode), action, partition{t.Topic, p.Partition}, nil)
		}
	}
}

func reassign(c *changes, req *kmsg.AlterPartitionAssignmentsRequest, res *kmsg.AlterPartitionAssignmentsResponse) {
	codes := map[partition][]int16{} // one for each time that the request names it
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			key := partition{t.Topic, p.Partition}
			codes[key] = append(codes[key], p.ErrorCode)
		}
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			key, code := partition{t.Topic, p.Partition}, res.ErrorCode
			if own := codes[key]; len(own) > 0 {
				code, codes[key] = cmp.Or(code, own[0]), own[1:]
			}
			if p.Replicas == nil {
				c.addPartition(code, "cancel_reassignment", key, nil)
			} else {
				c.addPartition(code, "reassign", key, p.Replicas)
			}
		}
	}
}

func moveReplicas(c *changes, req *kmsg.AlterReplicaLogDirsRequest, res *kmsg.AlterReplicaLogDirsResponse) {
	dirs := map[partition]string{}
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				dirs[partition{t.Topic, p}] = d.Dir
			}
		}
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			key := partition{t.Topic, p.Partition}
			c.addPartition(p.ErrorCode, "move_replica", key, nil, "dir", dirs[key])
		}
	}
}

func endTransactions(c *changes, req *kmsg.WriteTxnMarkersRequest, res *kmsg.WriteTxnMarkersResponse) {
	for i, m := range res.Markers {
		action := "abort_transaction"
		if req.Markers[i].Committed {
			action = "commit_transaction"
		}
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				c.addPartition(p.ErrorCode, action, partition{t.Topic, p.Partition}, nil, "producer_id", m.ProducerID)
			}
		}
	}
}
