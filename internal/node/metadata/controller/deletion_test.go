package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// delete.topic.enable=false: nothing is deleted, and each topic is answered so.
func TestTopicDeletionDisabled(t *testing.T) {
	e := newEnv(30, false)
	e.o.NoTopicDeletion = true
	e.core = New(e.o)
	e.apply(e.core.Activate(e.step()))
	for version, want := range map[int16]*kerr.Error{2: kerr.InvalidRequest, 3: kerr.TopicDeletionDisabled, 6: kerr.TopicDeletionDisabled} {
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.Version = version
		name := "a"
		if req.TopicNames = []string{name}; version >= 6 {
			topic := kmsg.NewDeleteTopicsRequestTopic()
			topic.Topic = &name
			req.TopicNames, req.Topics = nil, []kmsg.DeleteTopicsRequestTopic{topic}
		}
		r := e.core.DeleteTopics(e.step(), req)
		rows := r.Response.(*kmsg.DeleteTopicsResponse).Topics
		if len(r.Records) != 0 || len(rows) != 1 || *rows[0].Topic != name || rows[0].ErrorCode != want.Code || rows[0].ErrorMessage != nil {
			t.Errorf("v%d: %+v, %d records", version, rows, len(r.Records))
		}
	}
}

func (e policyEnv) deleteTopic(name, refusal string) {
	e.t.Helper()
	result := e.core.DeleteTopics(e.step(), &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{name}})
	e.commit(result)
	row := result.Response.(*kmsg.DeleteTopicsResponse).Topics[0]
	e.expect(row.ErrorCode, row.ErrorMessage, refusal)
	if _, exists := e.img.Topic(name); exists != (refusal != "") {
		e.t.Fatalf("%s exists: %t", name, exists)
	}
}

func TestInternalTopicIsDeletedOnlyWhileItIsExempt(t *testing.T) {
	const names = "__consumer_offsets __transaction_state __share_group_state __remote_log_metadata"
	for name := range strings.FieldsSeq(names) {
		e, lift := newPolicyEnv(t), "weir topic unprotect "+name
		exempt := "@ weir.protection.exempt." + name + "=" + e.create(name, "", nil).String()
		e.deleteTopic(name, lift)

		e.change(exempt, "")
		e.change("@ weir.protection.topic."+name+"=true", "") // which ends the exemption
		e.change("@ weir.protection.topic."+name, "")
		e.deleteTopic(name, lift)

		e.change(exempt, "")
		e.change("@ weir.protection.prefix.other=true", "")
		e.deleteTopic(name, "")
		e.create(name, "", nil)
		e.deleteTopic(name, lift)
	}
}

func TestInternalTopicsRestrictNothingElse(t *testing.T) {
	e := newPolicyEnv(t)
	e.create("__share_group_state", "", nil)
	e.create("__mine", "", nil)
	e.change("@ log.retention.ms=1", "")
	e.deleteTopic("__mine", "")
}

func TestListOfRemoteSegmentsStaysWhileATopicIsTiered(t *testing.T) {
	const name = "__remote_log_metadata"
	e := newPolicyEnv(t)
	e.change("@ weir.protection.exempt."+name+"="+e.create(name, "", nil).String(), "")
	e.change("own remote.storage.enable=true", "")
	e.deleteTopic(name, "its remote records would be lost")
}
