package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/metadata/policy"
)

func TestPermissionsForProtection(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("admin", "ALTER CLUSTER")
	r.grants.allow("operator", "ALTER_CONFIGS CLUSTER", "ALL TOPIC t")
	r.grants.allow("broker", "CLUSTER_ACTION CLUSTER")
	protect := mirror.Edit{Key: policy.Protection{Name: "t"}.Key(), Value: new(policy.On)}
	declare := mirror.Edit{Key: policy.EmptyRegistryKey, Value: new("mark")}
	floor := mirror.Edit{Key: policy.FloorKey(rigTopic), Value: new("delete;1;1;1;1;1")}
	exempt := mirror.Edit{Key: policy.ExemptionKey("t"), Value: new("id")}
	for i, user := range []string{"admin", "operator", "broker"} {
		lift := mirrorEditRequest(protect).(*kmsg.IncrementalAlterConfigsRequest)
		lift.Resources[0].Configs[0].Op = kmsg.IncrementalAlterConfigOpDelete
		former := policy.Former{Owner: "cluster", Setting: "log.retention.ms"}
		expire := mirrorEditRequest(mirror.Edit{Key: former.Key()}).(*kmsg.IncrementalAlterConfigsRequest)
		expire.Resources[0].Configs[0].Op = kmsg.IncrementalAlterConfigOpDelete
		for what, x := range map[string]struct {
			req     kmsg.Request
			allowed string // for each user
		}{
			"protect":     {mirrorEditRequest(protect), "+--"},
			"lift":        {lift, "+--"},
			"expire":      {expire, "+--"},
			"declare":     {mirrorEditRequest(declare), "+-+"},
			"floor":       {mirrorEditRequest(floor), "+--"},
			"exempt":      {mirrorEditRequest(floor, exempt), "+--"},
			"both":        {mirrorEditRequest(declare, protect), "+--"},
			"another key": {mirrorEditRequest(protect, mirror.Edit{Key: "log.retention.ms", Value: new("1")}), "---"},
		} {
			r.node.Controller = new(obedient)
			if codes := errorCodes(r.ask(user, x.req)); (len(codes) == 0) != (x.allowed[i] == '+') {
				t.Errorf("%s, %s: codes %v", user, what, codes)
			}
		}
	}
}

func TestOnlyALinkChangesAProtectedMirrorAtTheController(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("owner", "ALL TOPIC t")
	r.grants.allow("broker", "ALL TOPIC t", "CLUSTER_ACTION CLUSTER")
	r.storeMirrorEdits(rigMirrorEdits(mirror.Mirroring)...)
	r.storeMirrorEdits(mirror.Edit{Key: policy.Protection{Name: "t"}.Key(), Value: new(policy.On)})
	h := &AlterConfigs{Forward: Forward{API: kmsg.IncrementalAlterConfigs, Images: r.images}, OnController: true}
	compact := func(map[string]string) (map[string]string, error) {
		return map[string]string{"cleanup.policy": "compact"}, nil
	}
	for user, want := range map[string]int16{"owner": kerr.PolicyViolation.Code, "broker": 0} {
		who := acl.Subject{Principal: principal.User(user)}
		c := &Call{authorizer: r.node.Authorizer, client: &who}
		err := h.check(t.Context(), c, r.images.Image, configResource{kmsg.ConfigResourceTypeTopic, "t"}, compact)
		if code(err) != want {
			t.Errorf("%s: %v", user, err)
		}
	}
}

func TestBrokerRefusesASuperuserForAnOlderController(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Controller = new(obedient)
	r.storeMirrorEdits(mirror.Edit{Key: policy.Protection{Name: "t"}.Key(), Value: new(policy.On)})
	deletion := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: rigTopic}}}
	r.expect("a deletion", r.ask("root", deletion), kerr.PolicyViolation.Code)
	shorter := mirrorEditRequest(mirror.Edit{Key: "log.retention.ms", Value: new("1")})
	r.expect("a shorter retention", r.ask("root", shorter), kerr.PolicyViolation.Code)
}

func TestBrokerKeepsInternalTopicsFromAnOlderController(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Controller = new(obedient)
	name, id := "__consumer_offsets", uuid.UUID{9}
	r.change(records.Versioned{Record: &records.TopicRecord{Name: name, TopicID: id}})
	deletions := []*kmsg.DeleteTopicsRequest{
		{Version: 5, TopicNames: []string{name}},
		{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}},
		{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}},
	}
	for _, req := range deletions {
		r.expect("a deletion", r.ask("root", req), kerr.PolicyViolation.Code)
	}
	r.storeMirrorEdits(mirror.Edit{Key: policy.ExemptionKey(name), Value: new(id.String())})
	for _, req := range deletions {
		if codes := errorCodes(r.ask("root", req)); len(codes) > 0 {
			t.Errorf("an exempt topic: codes %v", codes)
		}
	}
}
