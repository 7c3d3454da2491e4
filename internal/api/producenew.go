package api

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
)

const (
	// missPeriod is how long misses are remembered, counted from the first.
	missPeriod = time.Minute
	// maxMisses bounds them. With that many, no request waits for the rest of the period.
	maxMisses = 256
)

// awaitPartitions returns the image for a request, after catching up with the controller if it names an unknown
// partition. A client can hear of a new partition before its leader does, and some do not retry, or use acks=0.
func (p *Produce) awaitPartitions(ctx context.Context, req *kmsg.ProduceRequest) *image.Image {
	img := p.Images.Image()
	unknown := findUnknownTopics(img, req)
	if len(unknown) == 0 || p.misses.covers(unknown, p.Clock.Now()) {
		return img
	}
	err := p.catchUp(ctx)
	img = p.Images.Image()
	unknown = findUnknownTopics(img, req)
	if err != nil && len(unknown) > 0 { // the misses bound how often this is logged
		p.Logger.Info("cannot ask the controller about a producer's unknown partition",
			"topic", cmp.Or(unknown[0].name, unknown[0].id.String()), "err", err)
	}
	p.misses.add(unknown, p.Clock.Now())
	return img
}

// requestedTopic has a name or an id, depending on the request's version.
type requestedTopic struct {
	name string
	id   uuid.UUID
}

// findUnknownTopics returns the topics in which a request names a partition that may be newer than the image.
func findUnknownTopics(img *image.Image, req *kmsg.ProduceRequest) (unknown []requestedTopic) {
	byID := req.Version >= 13
	for i := 0; i < len(req.Topics) && len(unknown) < maxMisses; i++ {
		row := &req.Topics[i]
		name, id := row.Topic, row.TopicID
		t, err := named(img, byID, &name, &id)
		isUnknown := func(q kmsg.ProduceRequestTopicPartition) bool { return int(q.Partition) >= t.NumPartitions() }
		if err == nil && !slices.ContainsFunc(row.Partitions, isUnknown) {
			continue
		}
		if byID || validTopicName(row.Topic) {
			unknown = append(unknown, requestedTopic{row.Topic, row.TopicID})
		}
	}
	return unknown
}

// topicMisses has the topics for which catching up did not help. Without it, each write to a deleted topic would cost
// a request to the controller, and hold up the connection's other writes.
type topicMisses struct {
	mu      sync.Mutex
	topics  map[requestedTopic]bool
	expires time.Time
}

// covers reports whether none of the topics is worth waiting for.
func (m *topicMisses) covers(topics []requestedTopic, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !now.Before(m.expires) {
		return false
	}
	isUntried := func(t requestedTopic) bool { return !m.topics[t] }
	return len(m.topics) == maxMisses || !slices.ContainsFunc(topics, isUntried)
}

func (m *topicMisses) add(topics []requestedTopic, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range topics {
		if !now.Before(m.expires) {
			m.topics = map[requestedTopic]bool{}
			m.expires = now.Add(missPeriod)
		}
		if len(m.topics) < maxMisses {
			m.topics[t] = true
		}
	}
}
