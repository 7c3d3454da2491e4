package api

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer"
)

// Rules of the APIs for configurations.

// checkConfig checks an operation on the resource that owns a configuration.
func (c *Call) checkConfig(op kmsg.ACLOperation, kind kmsg.ConfigResourceType, name string) error {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return c.checkTopic(op, name)
	case kmsg.ConfigResourceTypeGroupConfig:
		return c.checkGroup(op, name)
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics:
		return c.checkCluster(op)
	}
	return errUnknownConfigType
}

var errUnknownConfigType = refuse(kerr.InvalidRequest, textMalformed)

func (*DescribeConfigs) rule() rule {
	row := func(q *kmsg.DescribeConfigsRequestResource, err error) kmsg.DescribeConfigsResponseResource {
		return kmsg.DescribeConfigsResponseResource{
			ResourceType: q.ResourceType, ResourceName: q.ResourceName, ErrorCode: code(err), ErrorMessage: messageOf(err),
		}
	}
	return guarded(func(ctx context.Context, c *Call, req *kmsg.DescribeConfigsRequest, next executor) wire.Response {
		refused := withhold(&req.Resources, func(q *kmsg.DescribeConfigsRequestResource) error {
			if q.ResourceType == kmsg.ConfigResourceTypeBroker && meaning.ArePublic(q.ConfigNames) {
				return nil // as public as the addresses in Metadata
			}
			return c.checkConfig(kmsg.ACLOperationDescribeConfigs, q.ResourceType, q.ResourceName)
		})
		return handleRest(ctx, c, req, len(req.Resources), next, func(res *kmsg.DescribeConfigsResponse) {
			for _, d := range refused {
				res.Resources = append(res.Resources, row(&d.row, d.err))
			}
		})
	}).refusing(func(req kmsg.Request, err error) kmsg.Response {
		res := responseTo[*kmsg.DescribeConfigsResponse](req)
		for _, q := range as[*kmsg.DescribeConfigsRequest](req).Resources {
			res.Resources = append(res.Resources, row(&q, err))
		}
		return res
	}).exempting(asksIdentity)
}

// asksIdentity recognizes a node that verifies whom it has reached. It needs no DESCRIBE_CONFIGS: CLUSTER_ACTION already lets it read
// the whole metadata log.
func asksIdentity(c *Call, req kmsg.Request) bool {
	return peer.IsIdentityRequest(as[*kmsg.DescribeConfigsRequest](req)) &&
		(isAdmittedEarly(c, req) || c.authorizer.Ready(c.Subject()) && c.permitsCluster(kmsg.ACLOperationClusterAction))
}

func (*ListConfigResources) rule() rule {
	return onCluster(kmsg.ACLOperationDescribeConfigs, func(req *kmsg.ListConfigResourcesRequest, err error) kmsg.Response {
		return &kmsg.ListConfigResourcesResponse{Version: req.Version, ErrorCode: code(err)}
	})
}

func (h *AlterConfigs) rule() rule {
	if h.API == kmsg.AlterConfigs {
		return guarded(h.guardReplace).refusing(errorResponse)
	}
	return guarded(h.guardIncremental).refusing(errorResponse)
}

// checkChange authorizes the change of one resource. A broker validates its own configuration and sets its loggers before any
// controller sees the request, so those are checked here on every node.
func (h *AlterConfigs) checkChange(c *Call, kind kmsg.ConfigResourceType, name string) error {
	logger := kind == kmsg.ConfigResourceTypeBrokerLogger
	switch {
	case c.delegated && (kind == kmsg.ConfigResourceTypeTopic || kind == kmsg.ConfigResourceTypeGroupConfig ||
		kind == kmsg.ConfigResourceTypeClientMetrics):
		return nil
	case logger && h.API == kmsg.AlterConfigs && h.OnController:
		return refuse(kerr.InvalidRequest, "Unexpected resource type BROKER_LOGGER.")
	case logger && h.API == kmsg.AlterConfigs:
		return h.unknownType(kind)
	case logger && h.OnController:
		return c.checkCluster(kmsg.ACLOperationClusterAction)
	}
	err := c.checkConfig(kmsg.ACLOperationAlterConfigs, kind, name)
	switch {
	case errors.Is(err, errUnknownConfigType):
		return h.unknownType(kind)
	case err != nil && logger:
		return kerr.ClusterAuthorizationFailed // without a text
	}
	return err
}

func (h *AlterConfigs) unknownType(kind kmsg.ConfigResourceType) error {
	if h.OnController {
		return refuse(kerr.UnsupportedVersion, fmt.Sprintf("Unknown resource type %d.", kind))
	}
	return refuse(kerr.InvalidRequest, fmt.Sprintf("Unknown resource type %d", kind))
}

// configResource identifies a row of AlterConfigs or IncrementalAlterConfigs.
type configResource struct {
	kind kmsg.ConfigResourceType
	name string
}

// withholdChanges removes the denied resources from a request, and returns their rows of the response.
func withholdChanges[T any](
	h *AlterConfigs, queues queueRule, rows *[]T, key func(*T) configResource, values func(*T) map[string]string, check func(*T) error,
) []kmsg.AlterConfigsResponseResource {
	refused := withhold(rows, func(q *T) error {
		if err := check(q); err != nil || key(q).kind != kmsg.ConfigResourceTypeGroupConfig {
			return err
		}
		return queues.check(key(q).name, values(q))
	})
	var out []kmsg.AlterConfigsResponseResource
	for d, repeated := range distinct(refused, key) {
		switch {
		case repeated && h.OnController:
			d.err = refuse(kerr.InvalidRequest, "Duplicate resource.")
		case repeated:
			d.err = refuse(kerr.InvalidRequest, "Each resource must appear at most once.")
		}
		out = append(out, kmsg.AlterConfigsResponseResource{
			ResourceType: key(&d.row).kind, ResourceName: key(&d.row).name, ErrorCode: code(d.err), ErrorMessage: ownText(d.err),
		})
	}
	return out
}

func (h *AlterConfigs) guardReplace(ctx context.Context, c *Call, req *kmsg.AlterConfigsRequest, next executor) wire.Response {
	queues := newQueueRule(c, h.committedImage(ctx, req))
	rows := withholdChanges(h, queues, &req.Resources, func(q *kmsg.AlterConfigsRequestResource) configResource {
		return configResource{q.ResourceType, q.ResourceName}
	}, replacingValues, func(q *kmsg.AlterConfigsRequestResource) error {
		return h.checkChange(c, q.ResourceType, q.ResourceName)
	})
	return handleRest(ctx, c, req, len(req.Resources), next, func(res *kmsg.AlterConfigsResponse) {
		res.Resources = append(res.Resources, rows...)
	})
}

func (h *AlterConfigs) guardIncremental(
	ctx context.Context, c *Call, req *kmsg.IncrementalAlterConfigsRequest, next executor,
) wire.Response {
	committed := h.committedImage(ctx, req)
	queues := newQueueRule(c, committed)
	rows := withholdChanges(h, queues, &req.Resources, func(q *kmsg.IncrementalAlterConfigsRequestResource) configResource {
		return configResource{q.ResourceType, q.ResourceName}
	}, incrementalValues, func(q *kmsg.IncrementalAlterConfigsRequestResource) error {
		if changesProtection(q) {
			return c.checkProtectionEdits(q)
		}
		if c.isLinkWork(committed, q) {
			return nil
		}
		if err := h.checkChange(c, q.ResourceType, q.ResourceName); err != nil {
			return err
		}
		return c.checkMirrorEdits(committed, q)
	})
	return handleRest(ctx, c, req, len(req.Resources), next, func(res *kmsg.IncrementalAlterConfigsResponse) {
		for _, row := range rows {
			res.Resources = append(res.Resources, kmsg.IncrementalAlterConfigsResponseResource(row))
		}
	})
}
