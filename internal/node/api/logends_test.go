package api

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/uuid"
)

func TestAnnouncedLogEndsNeedClusterAction(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Here = acceptingController{}
	r.grants.allow("broker", "CLUSTER_ACTION CLUSTER")
	a := logend.Announcement{Partitions: []logend.Partition{{TopicID: uuid.UUID{7}}}, Reports: make([]logend.Report, 1)}
	table, req := r.node.ControllerTable(), a.Request(r.node.ClusterID)
	r.expect("a broker", r.decoded(req, r.serve(table, "broker", req)))
	r.expect("another cluster", r.decoded(req, r.serve(table, "broker", a.Request("other"))), kerr.InconsistentClusterID.Code)
	r.expect("a client", r.decoded(req, r.serve(table, "alice", req)), kerr.ClusterAuthorizationFailed.Code)
	r.grants.loading, r.grants.early = true, true
	r.expect("a client that old ACLs admit", r.decoded(req, r.serve(table, "alice", req)), kerr.ClusterAuthorizationFailed.Code)
}

type acceptingController struct{}

func (acceptingController) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	return req.ResponseKind(), nil
}
