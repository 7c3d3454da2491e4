package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/api/recordcheck"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// checkVerifiable refuses settings with which a topic begins to enforce the bytes of schemas that cannot be checked.
// The controller cannot decide this, because only brokers read the schemas.
func checkVerifiable(
	ctx context.Context, checker recordcheck.Checker, img *image.Image, topic string, settings map[string]string,
) error {
	next := config.ReadRequirement(topic, settings)
	if checker == nil || !next.Enforces() || !next.Full || !policy.HasSchemas(img) {
		return nil
	}
	if next == config.ReadRequirement(topic, img.Configs(image.ResourceTopic, topic)) {
		return nil
	}
	err := checker.CheckVerifiable(ctx, topic, next)
	switch {
	case errors.Is(err, recordcheck.ErrUnverifiable):
		return refuse(kerr.InvalidConfig, err.Error())
	case err != nil:
		return refuse(kerr.RequestTimedOut, err.Error())
	}
	return nil
}

// checkRequirement leaves malformed requests and unauthorized clients to the controller.
func (h *AlterConfigs) checkRequirement(ctx context.Context, c *Call, r configResource, edit configEdit) error {
	if r.kind != kmsg.ConfigResourceTypeTopic ||
		!c.permits(kmsg.ACLOperationAlterConfigs, kmsg.ACLResourceTypeTopic, r.name) {
		return nil
	}
	img := h.Images.Image()
	settings, _ := edit(img.Configs(image.ResourceTopic, r.name)) // nil after an error
	return checkVerifiable(ctx, h.Checker, img, r.name, settings)
}

// createTopics serves CreateTopics. It forwards the topics whose requirements can be checked.
type createTopics struct {
	Forward
	checker recordcheck.Checker // nil on a controller
}

// Handle implements Handler.
func (h *createTopics) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.CreateTopicsRequest](r)
	own := map[int]error{}
	rest := *req
	rest.Topics = nil
	for i, t := range req.Topics {
		if err := h.check(ctx, c, t); err != nil {
			own[i] = err
		} else {
			rest.Topics = append(rest.Topics, t)
		}
	}
	if len(own) == 0 {
		return h.Forward.Handle(ctx, c, r)
	}
	res := responseTo[*kmsg.CreateTopicsResponse](r)
	if len(rest.Topics) > 0 {
		res = h.ask(ctx, &rest).(*kmsg.CreateTopicsResponse)
	}
	res.Topics = merge(len(req.Topics), own, res.Topics, func(i int, err error) kmsg.CreateTopicsResponseTopic {
		row := kmsg.NewCreateTopicsResponseTopic()
		row.Topic, row.ErrorCode, row.ErrorMessage = req.Topics[i].Topic, code(err), messageOf(err)
		return row
	})
	return reply(res)
}

// check leaves existing topics and unauthorized clients to the controller.
func (h *createTopics) check(ctx context.Context, c *Call, t kmsg.CreateTopicsRequestTopic) error {
	settings := map[string]string{}
	for _, kv := range t.Configs {
		if kv.Value != nil {
			settings[kv.Name] = *kv.Value
		}
	}
	if !config.ReadRequirement(t.Topic, settings).Full {
		return nil
	}
	img := h.Images.Image()
	_, exists := img.Topic(t.Topic)
	mayCreate := c.permits(kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, t.Topic) ||
		c.permits(kmsg.ACLOperationCreate, kmsg.ACLResourceTypeCluster, acl.ClusterName)
	if exists || !mayCreate {
		return nil
	}
	return checkVerifiable(ctx, h.checker, img, t.Topic, settings)
}
