package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestReassignmentChangesAPartitionOnlyOnce(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.do(createThree)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic:      "t",
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{2}}, {Replicas: []int32{1}}},
	}}
	res := e.core.AlterPartitionReassignments(e.step(), req)
	rows := res.Response.(*kmsg.AlterPartitionAssignmentsResponse).Topics[0].Partitions
	if len(res.Records) != 1 || rows[0].ErrorCode != 0 || rows[1].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("%d records, response %+v", len(res.Records), rows)
	}
}
