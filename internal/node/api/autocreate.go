package api

import (
	"context"
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/quorum"
)

// autoCreator creates topics with a client's rights, not this broker's. It may outlive the client's request.
type autoCreator struct {
	controller Controller
	client     quorum.Origin
}

func newAutoCreator(c *Call, controller Controller) autoCreator {
	return autoCreator{controller: c.logging(controller), client: c.origin()}
}

// create does not count a topic that already exists as a failure.
func (a autoCreator) create(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic) failures {
	failed := failures{}
	if len(topics) == 0 {
		return failed
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = req.MaxVersion()
	req.TimeoutMillis = int32(changeTimeout.Milliseconds())
	req.Topics = topics
	res, err := a.controller.Do(quorum.OnBehalf(ctx, a.client), req)
	if err != nil {
		return failAll(listTopicNames(topics), err)
	}
	for _, t := range res.(*kmsg.CreateTopicsResponse).Topics {
		if t.ErrorCode == 0 || t.ErrorCode == kerr.TopicAlreadyExists.Code {
			continue
		}
		cause := kerr.TypedErrorForCode(t.ErrorCode)
		text := cause.Description
		if t.ErrorMessage != nil && *t.ErrorMessage != "" {
			text = *t.ErrorMessage
		}
		failed[t.Topic] = refuse(cause, text)
	}
	return failed
}

// CheckMemory returns why the nodes lack the memory to create a topic automatically for a client.
type CheckMemory func(client quorum.Origin, topic kmsg.CreateTopicsRequestTopic) error

// refuseWithoutMemory returns the topics that CheckMemory refuses.
func (m *Metadata) refuseWithoutMemory(client quorum.Origin, topics []kmsg.CreateTopicsRequestTopic) failures {
	failed := failures{}
	if m.CheckMemory == nil {
		return failed
	}
	for _, topic := range topics {
		if err := m.CheckMemory(client, topic); err != nil {
			failed[topic.Topic] = refuse(kerr.PolicyViolation, err.Error())
		}
	}
	return failed
}

// Ping sends a request to another broker. isPending reports whether its response is still worth waiting for.
type Ping func(broker int32) (isPending func() bool)

// awaitNewLeaders returns when the leaders of new topics have responded or were replaced. The controller may have
// chosen a broker that has just fallen silent, and a producer that was sent there would wait for its request timeout.
func (m *Metadata) awaitNewLeaders(ctx context.Context, names []string) {
	if m.Ping == nil {
		return
	}
	listTopics := func(img *image.Image) iter.Seq[*image.Topic] {
		return func(yield func(*image.Topic) bool) {
			for _, name := range names {
				t, exists := img.Topic(name)
				if exists && !yield(t) {
					return
				}
			}
		}
	}
	pings := map[int32]func() bool{}
	for t := range listTopics(m.Images.Image()) {
		for _, p := range t.Partitions() {
			if p.Leader != m.NodeID && p.Leader != image.NoLeader && pings[p.Leader] == nil {
				pings[p.Leader] = m.Ping(p.Leader)
			}
		}
	}
	isAwaited := func(b *image.Broker) bool { return pings[b.ID] != nil && pings[b.ID]() }
	settled(ctx, m.Clock, m.Images, isAwaited, listTopics)
}

func listTopicNames(topics []kmsg.CreateTopicsRequestTopic) []string {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Topic
	}
	return names
}
