package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/quorum"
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

func listTopicNames(topics []kmsg.CreateTopicsRequestTopic) []string {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Topic
	}
	return names
}
