package controller

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/metadata/image"
)

// Durable returns a test for the partitions whose election in r keeps every acknowledged record even after a power cut: each
// replica flushes before it acknowledges, and none was passed over without a witness.
func (c *Core) Durable(img *image.Image, r *Result) func(image.PartitionID) bool {
	const topicKey, brokerKey = "flush.messages", "log.flush.interval.messages"
	compared := slices.SortedFunc(slices.Values(r.Compared), image.PartitionID.Compare)
	return func(id image.PartitionID) bool {
		t, _ := img.TopicByID(id.Topic)
		replicas := img.Partition(id).Replicas
		if _, all := slices.BinarySearchFunc(compared, id, image.PartitionID.Compare); !all && len(replicas) > 1 {
			return false
		}
		return !slices.ContainsFunc(replicas, func(broker int32) bool {
			return strings.TrimSpace(cmp.Or(
				img.Configs(image.ResourceTopic, t.Name)[topicKey],
				img.Configs(image.ResourceBroker, strconv.Itoa(int(broker)))[brokerKey],
				img.Configs(image.ResourceBroker, "")[brokerKey],
				c.o.Config.Default(image.Resource{Type: image.ResourceTopic, Name: t.Name}, topicKey),
			)) != "1"
		})
	}
}
