package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/policy"
	"weir/internal/protocol/wire"
)

// DeleteTopics forwards deletions. While a controller runs Apache Kafka or an older Weir, as during an upgrade, it
// makes the check for protected topics in the controller's place.
type DeleteTopics struct{ *Forward }

func (n *Node) newDeleteTopics(c Controller) Handler {
	return &DeleteTopics{n.forwardChange(kmsg.DeleteTopics, c)}
}

// Handle implements Handler.
func (h *DeleteTopics) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	if now := h.Images.Image(); policy.ControllersEnforce(now) || !policy.MayProtect(now) {
		return h.Forward.Handle(ctx, c, r)
	}
	req := as[*kmsg.DeleteTopicsRequest](r)
	img := h.committedImage(ctx, req)
	checkName := func(name *string) error {
		if _, exists := img().Topic(*name); !exists {
			return nil
		}
		reason := policy.CheckDeletion(img(), *name)
		if reason == nil {
			return nil
		}
		// The controller will not authorize this row, and the reason is only for those who could delete the topic.
		if !c.permitsCluster(kmsg.ACLOperationDelete) {
			if err := c.checkDeletionByName(img, *name); err != nil {
				return err
			}
		}
		return refuse(kerr.PolicyViolation, reason.Error())
	}
	return h.deleteAllowed(ctx, c, req, h.Forward, checkName, func(row *kmsg.DeleteTopicsRequestTopic) error {
		if row.Topic != nil {
			return checkName(row.Topic)
		}
		if t, ok := img().TopicByID(row.TopicID); ok {
			return checkName(&t.Name)
		}
		return nil
	})
}
