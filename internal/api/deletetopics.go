package api

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/config"
	"weir/internal/protocol/wire"
)

// DeleteTopics forwards deletions, except that of the topic which this node's schema registry needs. The controller cannot
// decide that, because it does not know whether a registry runs.
type DeleteTopics struct {
	*Forward
	// CheckRegistry returns why the registry's topic must stay.
	CheckRegistry func(context.Context) error
}

func (n *Node) newDeleteTopics(c Controller) Handler {
	forward := n.forwardChange(kmsg.DeleteTopics, c)
	if n.CheckRegistryDeletion == nil {
		return forward
	}
	return &DeleteTopics{forward, n.CheckRegistryDeletion}
}

// Handle implements Handler.
func (h *DeleteTopics) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DeleteTopicsRequest](r)
	img := h.committedImage(ctx, req)
	refusal := sync.OnceValue(func() error {
		wait, cancel := clock.WithTimeout(ctx, h.Clock, catchUpWait(req))
		defer cancel()
		reason := h.CheckRegistry(wait)
		if reason == nil {
			return nil
		}
		// The controller will not authorize this row, and the reason is only for those who could delete the topic.
		if !c.permitsCluster(kmsg.ACLOperationDelete) {
			if err := c.checkDeletionByName(img, config.RegistryTopic); err != nil {
				return err
			}
		}
		return refuse(kerr.PolicyViolation, reason.Error())
	})
	checkName := func(name *string) error {
		if *name != config.RegistryTopic {
			return nil
		}
		return refusal()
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
