package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
)

// awaitPartitions returns the image for a request, after catching up with the controller if it names an unknown
// partition. A client can hear of a new partition before its leader does, and some do not retry, or use acks=0.
func (p *Produce) awaitPartitions(ctx context.Context, req *kmsg.ProduceRequest) *image.Image {
	img := p.Images.Image()
	if hasAllPartitions(img, req) {
		return img
	}
	_ = p.catchUp(ctx) // after a failure, the response reports the partitions that are still unknown
	return p.Images.Image()
}

func hasAllPartitions(img *image.Image, req *kmsg.ProduceRequest) bool {
	for i := range req.Topics {
		name, id := req.Topics[i].Topic, req.Topics[i].TopicID
		t, err := named(img, req.Version >= 13, &name, &id)
		isUnknown := func(q kmsg.ProduceRequestTopicPartition) bool { return int(q.Partition) >= t.NumPartitions() }
		if err != nil || slices.ContainsFunc(req.Topics[i].Partitions, isUnknown) {
			return false
		}
	}
	return true
}
