package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/api/recordcheck"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// AlterConfigs serves AlterConfigs (33), versions 0–2, and
// IncrementalAlterConfigs (44), versions 0–1, on a broker; v2 and v1 are flexible.
// The controller decides; but a broker takes changes of single brokers only for
// itself, as Kafka does (ConfigAdminManager), since a client sends them to the
// broker that they are for, and it judges itself what would be its configuration.
// Levels of loggers are this node's own business altogether.
type AlterConfigs struct {
	Forward
	NodeID  int32
	Configs Configs // nil: values of this broker are not judged here
	Cores   int     // see Node
	Loggers Loggers
	Leader  func() int32 // the active controller; may be nil
	// ValidateSecurity checks dynamic values, this broker's or the defaults, against its secured listeners; it may be nil.
	ValidateSecurity func(values map[string]string, perBroker bool) error
	// Checker is nil on controller listeners.
	Checker recordcheck.Checker
	// OnController is set on controller listeners.
	OnController bool
}

// Handle refuses what is for another broker or not valid for this one, does what is
// for this node, and forwards the rest.
func (h *AlterConfigs) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	if n := countBrokerResources(r); n > maxBrokerResources {
		message := fmt.Sprintf("%d broker resources exceed the limit of %d", n, maxBrokerResources)
		return reply(errorResponse(r, refuse(kerr.InvalidRequest, message)))
	}
	own := map[int]error{} // what is decided here, by place in the request; nil: done
	committed := h.committedImage(ctx, r)
	switch req := r.(type) {
	case *kmsg.AlterConfigsRequest:
		rest := *req
		rest.Resources = nil
		for i, x := range req.Resources {
			edit := func(current map[string]string) (map[string]string, error) { return replaced(current, x), nil }
			if err := h.check(ctx, c, committed, configResource{x.ResourceType, x.ResourceName}, edit); err != nil {
				own[i] = err
			} else {
				rest.Resources = append(rest.Resources, x)
			}
		}
		if len(own) == 0 {
			break
		}
		res := responseTo[*kmsg.AlterConfigsResponse](r)
		if len(rest.Resources) > 0 {
			res = h.ask(ctx, &rest).(*kmsg.AlterConfigsResponse)
		}
		res.Resources = merge(len(req.Resources), own, res.Resources, func(i int, err error) kmsg.AlterConfigsResponseResource {
			row := kmsg.NewAlterConfigsResponseResource()
			row.ResourceType, row.ResourceName = req.Resources[i].ResourceType, req.Resources[i].ResourceName
			row.ErrorCode, row.ErrorMessage = code(err), messageOf(err)
			return row
		})
		return reply(res)
	case *kmsg.IncrementalAlterConfigsRequest:
		loggers := map[string]int{}
		for _, x := range req.Resources {
			if x.ResourceType == kmsg.ConfigResourceTypeBrokerLogger {
				loggers[x.ResourceName]++
			}
		}
		rest := *req
		rest.Resources = nil
		for i, x := range req.Resources {
			if x.ResourceType == kmsg.ConfigResourceTypeBrokerLogger {
				own[i] = h.changeLoggers(&x, loggers[x.ResourceName] > 1, req.ValidateOnly)
				continue
			}
			if err := h.checkIncremental(ctx, c, committed, &x); err != nil {
				own[i] = err
			} else {
				rest.Resources = append(rest.Resources, x)
			}
		}
		if len(own) == 0 {
			break
		}
		res := responseTo[*kmsg.IncrementalAlterConfigsResponse](r)
		if len(rest.Resources) > 0 {
			res = h.ask(ctx, &rest).(*kmsg.IncrementalAlterConfigsResponse)
		}
		res.Resources = merge(len(req.Resources), own, res.Resources, func(i int, err error) kmsg.IncrementalAlterConfigsResponseResource {
			row := kmsg.NewIncrementalAlterConfigsResponseResource()
			row.ResourceType, row.ResourceName = req.Resources[i].ResourceType, req.Resources[i].ResourceName
			row.ErrorCode, row.ErrorMessage = code(err), messageOf(err)
			return row
		})
		return reply(res)
	}
	return h.Forward.Handle(ctx, c, r)
}

// maxBrokerResources limits the brokers in one request, since a whole configuration is built and validated for each.
const maxBrokerResources = 1000

func countBrokerResources(r kmsg.Request) int {
	counts := map[kmsg.ConfigResourceType]int{}
	switch req := r.(type) {
	case *kmsg.AlterConfigsRequest:
		for _, x := range req.Resources {
			counts[x.ResourceType]++
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, x := range req.Resources {
			counts[x.ResourceType]++
		}
	}
	return counts[kmsg.ConfigResourceTypeBroker]
}

// check refuses what this node can tell to be invalid or forbidden.
func (h *AlterConfigs) check(
	ctx context.Context, c *Call, committed func() *image.Image, r configResource, edit configEdit,
) error {
	if err := h.checkBroker(r.kind, r.name, edit); err != nil {
		return err
	}
	if err := h.checkProtected(c, committed, r, edit); err != nil {
		return err
	}
	return h.checkRequirement(ctx, c, r, edit)
}

// checkBroker refuses the configuration of another broker, and what is not valid for
// this one. after tells what the values would be; nil is for a request that the
// controller refuses.
func (h *AlterConfigs) checkBroker(kind kmsg.ConfigResourceType, name string, after configEdit) error {
	if kind != kmsg.ConfigResourceTypeBroker || h.Configs == nil {
		return nil
	}
	if name != "" {
		id, err := strconv.ParseInt(name, 10, 32)
		switch {
		case err != nil:
			return refuse(kerr.InvalidRequest, "Node id must be an integer, but it is: "+name)
		case int32(id) != h.NodeID:
			return refuse(kerr.InvalidRequest, fmt.Sprintf("Unexpected broker id, expected %d, but received %d", h.NodeID, id))
		}
	}
	stored := h.Images.Image().Configs(image.ResourceBroker, name)
	values, err := after(stored)
	if err == nil && values != nil {
		err = config.RefuseUnread(stored, values) // a controller of Apache Kafka would store it
		if err == nil {
			err = h.Configs.Effective().ValidateOwn(values, name != "", h.Cores)
		}
		if err == nil && h.ValidateSecurity != nil {
			err = h.ValidateSecurity(values, name != "")
		}
	}
	var invalid *config.Invalid
	switch {
	case errors.As(err, &invalid) && invalid.Request:
		return refuse(kerr.InvalidRequest, invalid.Message)
	case errors.As(err, &invalid):
		return refuse(kerr.InvalidConfig, invalid.Message)
	}
	return err
}

// replaced are the values after an AlterConfigs; nil when it is not well formed.
func replaced(current map[string]string, q kmsg.AlterConfigsRequestResource) map[string]string {
	values := map[string]string{}
	for _, kv := range q.Configs {
		if _, twice := values[kv.Name]; twice || kv.Value == nil {
			return nil
		}
		values[kv.Name] = *kv.Value
	}
	for key, value := range current {
		if _, isNamed := values[key]; !isNamed && policy.OutlastsReplacement(int8(q.ResourceType), key, value) {
			values[key] = value
		}
	}
	return values
}

// changed are the values after an IncrementalAlterConfigs; nil when it is not
// well formed.
func changed(current map[string]string, q *kmsg.IncrementalAlterConfigsRequestResource) (map[string]string, error) {
	scope := config.ScopeBroker
	if q.ResourceType == kmsg.ConfigResourceTypeTopic {
		scope = config.ScopeTopic
	}
	values, seen := maps.Clone(current), map[string]bool{}
	if values == nil {
		values = map[string]string{}
	}
	for _, op := range q.Configs {
		if seen[op.Name] || op.Value == nil && op.Op != kmsg.IncrementalAlterConfigOpDelete {
			return nil, nil
		}
		seen[op.Name] = true
		switch op.Op {
		case kmsg.IncrementalAlterConfigOpSet:
			values[op.Name] = *op.Value
		case kmsg.IncrementalAlterConfigOpDelete:
			delete(values, op.Name)
		case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
			var old *string
			if v, ok := current[op.Name]; ok {
				old = &v
			}
			v, err := config.AlterList(scope, op.Name, old, *op.Value, op.Op == kmsg.IncrementalAlterConfigOpSubtract)
			if err != nil {
				return nil, err
			}
			values[op.Name] = v
		default:
			return nil, nil
		}
	}
	return values, nil
}

// merge puts the controller's rows and ours into the order of the request. The
// controller answers a resource that is named twice each time.
func merge[T any](n int, own map[int]error, rows []T, row func(i int, err error) T) []T {
	out := make([]T, 0, n)
	for i := range n {
		if err, ok := own[i]; ok {
			out = append(out, row(i, err))
		} else if len(rows) > 0 {
			out, rows = append(out, rows[0]), rows[1:]
		}
	}
	return out
}
