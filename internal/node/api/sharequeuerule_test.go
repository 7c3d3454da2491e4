package api

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// agreeing executes any request without an error.
type agreeing struct{}

func (agreeing) Handle(_ context.Context, _ *Call, req kmsg.Request) wire.Response {
	return reply(req.ResponseKind())
}

func TestADeadLetterQueueGivesNoAccessToTopics(t *testing.T) {
	r := newSecuredRig(t)
	for key, value := range map[string]string{queueNameKey: "dlq.old", queueCopyKey: "true"} {
		r.change(records.Versioned{Record: &records.ConfigRecord{ResourceType: image.ResourceGroup, ResourceName: "copying", Name: key, Value: &value}})
	}
	for _, user := range []string{"owner", "reader", "admin"} {
		r.grants.allow(user, "ALTER_CONFIGS GROUP *", "WRITE TOPIC dlq.own", "READ TOPIC t", "READ TOPIC hidden")
	}
	r.grants.allow("reader", "READ TOPIC *")
	r.grants.allow("admin", "ALTER CLUSTER")
	h := &AlterConfigs{Forward: Forward{Clock: clock.System{}, Images: r.images}, OnController: true}
	for _, c := range []struct {
		user, group, queue, copies string // an empty value is not sent
		allowed                    bool
	}{
		{"owner", "g", "dlq.own", "", true},
		{"owner", "g", "dlq.other", "", false},
		{"owner", "g", "dlq.own", " TRUE", false},
		{"owner", "g", "dlq.own", "true\x01", false}, // validation trims control characters too
		{"owner", "g", "\x01dlq.own", "", true},
		{"reader", "g", "dlq.own", "true", true},
		{"admin", "g", "dlq.own", "true", true},
		{"owner", "copying", "dlq.own", "", false},
		{"owner", "copying", "dlq.own", "false", true},
		{"owner", "copying", "", "true", false},
		{"owner", "g", "", "true", false},
		{"owner", "copying", "", "false", true},
	} {
		change := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: c.group}
		whole := kmsg.AlterConfigsRequestResource{ResourceType: change.ResourceType, ResourceName: c.group}
		for key, value := range map[string]string{queueNameKey: c.queue, queueCopyKey: c.copies} {
			if value != "" {
				change.Configs = append(change.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
				whole.Configs = append(whole.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: key, Value: &value})
			}
		}
		incremental := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{change}}
		replacing := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{whole}}
		call := r.callAs(c.user, incremental)
		call.authorizer = r.grants
		check := func(res wire.Response, allowed bool) {
			codes := errorCodes(res.(wire.Message).Response)
			if denied := len(codes) == 1 && errors.Is(kerr.ErrorForCode(codes[0]), kerr.TopicAuthorizationFailed); denied == allowed {
				t.Errorf("%+v: codes %v", c, codes)
			}
		}
		check(h.guardIncremental(t.Context(), call, incremental, agreeing{}), c.allowed)
		check(h.guardReplace(t.Context(), call, replacing, agreeing{}), c.allowed || c.queue == "dlq.own" && c.copies == "") // it ends the copying
	}
}

func TestADeadLetterQueueIsAuthorizedWithCommittedSettings(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("owner", "ALTER_CONFIGS GROUP *", "WRITE TOPIC dlq.own")
	r.node.Controller = new(obedient)
	r.node.CatchUp = func(context.Context) error {
		r.change(image.ConfigRecord(image.Resource{Type: image.ResourceGroup, Name: "g"}, queueCopyKey, new("true")))
		return nil
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: queueNameKey, Value: new("dlq.own")}},
	}}}
	r.expect("copying that the image lacks at first", r.ask("owner", req), kerr.TopicAuthorizationFailed.Code)
}
