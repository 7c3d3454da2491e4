package api

import (
	"slices"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
)

// rowCache lets Metadata responses share their rows of partitions, because clients ask in a rush after a failover.
// The garbage collector drops the rows when no request is using them. The zero value is ready.
type rowCache struct {
	latest atomic.Pointer[weak.Pointer[sharedRows]]
}

// sharedRows has the rows for one state of the cluster.
type sharedRows struct {
	img    *image.Image
	gone   []int32  // see Metadata.Gone
	topics sync.Map // rowsKey to []kmsg.MetadataResponseTopicPartition
}

// rowsKey is everything else that the rows depend on.
type rowsKey struct {
	topic    *image.Topic
	listener string
}

// lookup returns the rows for an image and the brokers that are gone now. isGone may be nil.
func (c *rowCache) lookup(img *image.Image, isGone func(*image.Broker) bool) *sharedRows {
	var gone []int32
	for b := range img.Brokers() {
		if isGone != nil && !b.Fenced && isGone(b) {
			gone = append(gone, b.ID)
		}
	}
	if latest := c.latest.Load(); latest != nil {
		if s := latest.Value(); s != nil && s.img == img && slices.Equal(s.gone, gone) {
			return s
		}
	}
	s := &sharedRows{img: img, gone: gone}
	c.latest.Store(new(weak.Make(s)))
	return s
}

func (s *sharedRows) isGone(b *image.Broker) bool { return slices.Contains(s.gone, b.ID) }

// sharedPartitions returns the rows of a topic, which the caller must not change.
func (d *describing) sharedPartitions(t *image.Topic) []kmsg.MetadataResponseTopicPartition {
	if d.shared == nil || d.version < 6 { // older versions have other error codes
		return d.partitions(t)
	}
	key := rowsKey{t, d.listener}
	rows, ok := d.shared.topics.Load(key)
	if !ok {
		rows, _ = d.shared.topics.LoadOrStore(key, d.partitions(t))
	}
	return rows.([]kmsg.MetadataResponseTopicPartition)
}
