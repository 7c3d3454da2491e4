package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft/rpc"
)

// Rules of the APIs that describe, create and delete topics.

func (*Metadata) rule() rule { return listing() }

func (*DescribeTopicPartitions) rule() rule { return listing() }

// checkCreate checks the right to create a topic.
func (c *Call) checkCreate(topic string) error {
	if c.permitsCluster(kmsg.ACLOperationCreate) {
		return nil
	}
	return c.checkTopic(kmsg.ACLOperationCreate, topic)
}

var (
	errCreateDenied  = refuse(kerr.TopicAuthorizationFailed, "Authorization failed.")
	errDuplicateName = refuse(kerr.InvalidRequest, "Duplicate topic name.")
	errDuplicateID   = refuse(kerr.InvalidRequest, "Duplicate topic id.")
)

func guardCreateTopics(ctx context.Context, c *Call, req *kmsg.CreateTopicsRequest, next executor) wire.Response {
	refused := withhold(&req.Topics, func(t *kmsg.CreateTopicsRequestTopic) error {
		if t.Topic == rpc.Topic {
			return refuse(kerr.InvalidRequest, "Creation of internal topic "+rpc.Topic+" is prohibited.")
		}
		return unless(c.checkCreateTopic(t) == nil, errCreateDenied)
	})
	return handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.CreateTopicsResponse) {
		for i := range res.Topics {
			if t := &res.Topics[i]; t.ErrorCode == 0 && !c.permits(kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeTopic, t.Topic) {
				t.ConfigErrorCode, t.Configs = kerr.TopicAuthorizationFailed.Code, []kmsg.CreateTopicsResponseTopicConfig{}
				t.NumPartitions, t.ReplicationFactor = -1, -1
			}
		}
		for d, repeated := range distinct(refused, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic }) {
			if repeated {
				d.err = errDuplicateName
			}
			row := kmsg.NewCreateTopicsResponseTopic()
			row.Topic, row.ErrorCode, row.ErrorMessage = d.row.Topic, code(d.err), messageOf(d.err)
			row.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
			res.Topics = append(res.Topics, row)
		}
	})
}

func guardCreatePartitions(ctx context.Context, c *Call, req *kmsg.CreatePartitionsRequest, next executor) wire.Response {
	refused := withhold(&req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) error {
		return c.checkTopic(kmsg.ACLOperationAlter, t.Topic)
	})
	return handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.CreatePartitionsResponse) {
		for d, repeated := range distinct(refused, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic }) {
			row := kmsg.CreatePartitionsResponseTopic{Topic: d.row.Topic, ErrorCode: code(d.err)}
			if repeated {
				row.ErrorCode, row.ErrorMessage = code(errDuplicateName), messageOf(errDuplicateName)
			}
			res.Topics = append(res.Topics, row)
		}
	})
}

func (f *Forward) guardDeleteTopics(ctx context.Context, c *Call, req *kmsg.DeleteTopicsRequest, next executor) wire.Response {
	if c.permitsCluster(kmsg.ACLOperationDelete) {
		return next.Handle(ctx, c, req)
	}
	img := f.committedImage(ctx, req)
	return f.deleteAllowed(ctx, c, req, next,
		func(name *string) error { return c.checkDeletionByName(img, *name) },
		func(t *kmsg.DeleteTopicsRequestTopic) error { return c.checkDeletion(img, t) })
}

// deleteAllowed passes on the topics that the checks allow. Requests have names before version 6, and rows from then on.
func (f *Forward) deleteAllowed(
	ctx context.Context, c *Call, req *kmsg.DeleteTopicsRequest, next executor,
	checkName func(*string) error, checkRow func(*kmsg.DeleteTopicsRequestTopic) error,
) wire.Response {
	refused := withhold(&req.Topics, checkRow)
	for _, d := range withhold(&req.TopicNames, checkName) {
		refused = append(refused, denied[kmsg.DeleteTopicsRequestTopic]{kmsg.DeleteTopicsRequestTopic{Topic: &d.row}, d.err})
	}
	key := func(t *kmsg.DeleteTopicsRequestTopic) partKey {
		if t.Topic == nil {
			return partKey{id: t.TopicID}
		}
		return partKey{id: t.TopicID, topic: *t.Topic}
	}
	return handleRest(ctx, c, req, len(req.Topics)+len(req.TopicNames), next, func(res *kmsg.DeleteTopicsResponse) {
		for d, repeated := range distinct(refused, key) {
			row := kmsg.DeleteTopicsResponseTopic{Topic: d.row.Topic, TopicID: d.row.TopicID}
			switch t, known := f.Images.Image().TopicByID(row.TopicID); {
			case repeated && row.Topic != nil:
				d.err = errDuplicateName
			case repeated:
				d.err = errDuplicateID
			case known && row.Topic == nil && c.seesTopic(t.Name):
				row.Topic = &t.Name
			}
			row.ErrorCode, row.ErrorMessage = code(d.err), messageOf(d.err)
			res.Topics = append(res.Topics, row)
		}
	})
}

func (c *Call) checkDeletion(img func() *image.Image, t *kmsg.DeleteTopicsRequestTopic) error {
	switch byID := t.TopicID != uuid.Zero; {
	case byID && t.Topic != nil:
		return refuse(kerr.InvalidRequest, "You may not specify both topic name and topic id.")
	case byID:
		return c.checkTopicID(kmsg.ACLOperationDelete, img(), t.TopicID)
	case t.Topic == nil:
		return refuse(kerr.InvalidRequest, "Neither topic name nor id were specified.")
	}
	return c.checkDeletionByName(img, *t.Topic)
}

// checkDeletionByName reveals that a topic does not exist only to a client that may describe it.
func (c *Call) checkDeletionByName(img func() *image.Image, name string) error {
	if err := c.checkTopic(kmsg.ACLOperationDescribe, name); err != nil {
		return err
	}
	err := c.checkTopic(kmsg.ACLOperationDelete, name)
	if err == nil {
		return nil
	}
	if _, exists := img().Topic(name); !exists {
		return errUnknownPartition
	}
	return err
}
