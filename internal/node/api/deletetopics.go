package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// DeleteTopics forwards deletions. It checks for protected topics first, because the controller may run Apache Kafka,
// and learns only after a moment whether the registry's topic holds schemas.
type DeleteTopics struct {
	*Forward
	// IsRegistryEmpty reads the registry's topic to its end. It is nil on a node without a registry.
	IsRegistryEmpty func(context.Context) (bool, error)
}

func (n *Node) newDeleteTopics(c Controller) Handler {
	return &DeleteTopics{n.forwardChange(kmsg.DeleteTopics, c), n.IsRegistryEmpty}
}

// Handle implements Handler.
func (h *DeleteTopics) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DeleteTopicsRequest](r)
	if !mayBeProtected(h.Images.Image(), req) {
		return h.Forward.Handle(ctx, c, r)
	}
	img := h.committedImage(ctx, req)
	explainSchemas := sync.OnceValue(func() string { return h.explainSchemas(ctx, req, img()) })
	checkName := func(name *string) error {
		if explainProtection(h.Images.Image(), *name) == "" {
			return nil
		}
		reason := explainProtection(img(), *name) // the protection may just have been lifted
		if _, exists := img().Topic(*name); !exists || reason == "" {
			return nil
		}
		// The controller will not authorize a refused row, and the reason is only for those who could delete the topic.
		if !c.permitsCluster(kmsg.ACLOperationDelete) {
			if err := c.checkDeletionByName(img, *name); err != nil {
				return err
			}
		}
		if *name == config.RegistryTopic {
			reason = explainSchemas()
		}
		if reason == "" {
			return nil
		}
		return refuse(kerr.PolicyViolation, reason)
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

// mayBeProtected reports whether any topic of a request may be.
func mayBeProtected(img *image.Image, req *kmsg.DeleteTopicsRequest) bool {
	holdsState := func(row kmsg.DeleteTopicsRequestTopic) bool {
		t, exists := img.TopicByID(row.TopicID)
		return exists && config.HoldsState(t.Name) || row.Topic != nil && config.HoldsState(*row.Topic)
	}
	return policy.MayProtect(img) || slices.ContainsFunc(req.TopicNames, config.HoldsState) ||
		slices.ContainsFunc(req.Topics, holdsState)
}

// explainProtection assumes that the registry holds schemas.
func explainProtection(img *image.Image, topic string) string {
	return cmp.Or(policy.ExplainGiven(img, topic, false), policy.ExplainState(img, topic))
}

// explainSchemas returns why the registry's topic must stay, or "". If the topic may be empty, it waits for the
// declaration that the controller needs, which a new topic or a new leader still lacks.
func (h *DeleteTopics) explainSchemas(ctx context.Context, req kmsg.Request, img *image.Image) string {
	const topic = config.RegistryTopic
	if reason := policy.ExplainGiven(img, topic, true); reason != "" {
		return reason
	}
	ctx, cancel := clock.WithTimeout(ctx, h.Clock, catchUpWait(req))
	defer cancel()
	if h.IsRegistryEmpty == nil {
		h.Images.WaitFor(ctx, policy.IsRegistryEmpty)
		return policy.Explain(h.Images.Image(), topic)
	}
	reason := policy.ExplainGiven(img, topic, false)
	empty, err := h.IsRegistryEmpty(ctx)
	if err != nil {
		return fmt.Sprintf("The schema registry cannot tell whether it holds schemas: %v. %s", err, reason)
	}
	if !empty {
		return reason
	}
	h.Images.WaitFor(ctx, policy.IsRegistryEmpty)
	return "" // the controller refuses if it still lacks the declaration
}
