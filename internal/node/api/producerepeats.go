package api

import "github.com/twmb/franz-go/pkg/kmsg"

// repeatedPartitions maps each partition of a request to its last occurrence. As in Kafka, only that one counts.
// The map is nil if the request names no partition twice, which is true of every client.
type repeatedPartitions map[partKey]*kmsg.ProduceRequestTopicPartition

// maxPairwise is how many partitions are compared with each other, which allocates nothing.
const maxPairwise = 32

func findRepeats(req *kmsg.ProduceRequest) repeatedPartitions {
	n := countPartitions(req)
	if n <= maxPairwise && !namesTwice(req) {
		return nil
	}
	last := make(repeatedPartitions, n)
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			last[partKey{t.TopicID, t.Topic, t.Partitions[j].Partition}] = &t.Partitions[j]
		}
	}
	if len(last) == n {
		return nil
	}
	return last
}

// isSuperseded reports whether the request names a partition again later.
func (r repeatedPartitions) isSuperseded(t *kmsg.ProduceRequestTopic, part *kmsg.ProduceRequestTopicPartition) bool {
	return r != nil && r[partKey{t.TopicID, t.Topic, part.Partition}] != part
}

func countPartitions(req *kmsg.ProduceRequest) int {
	n := 0
	for i := range req.Topics {
		n += len(req.Topics[i].Partitions)
	}
	return n
}

func namesTwice(req *kmsg.ProduceRequest) bool {
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			for k := range i + 1 {
				others := req.Topics[k].Partitions
				if k == i {
					others = others[:j]
				} else if req.Topics[k].Topic != req.Topics[i].Topic || req.Topics[k].TopicID != req.Topics[i].TopicID {
					continue
				}
				for o := range others {
					if others[o].Partition == req.Topics[i].Partitions[j].Partition {
						return true
					}
				}
			}
		}
	}
	return false
}
