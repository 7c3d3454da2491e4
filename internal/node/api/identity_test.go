package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/network"
)

func TestVerifyingANodeNeedsClusterAction(t *testing.T) {
	identity := []string{"node.id", "socket.request.max.bytes"}
	for name, c := range map[string]struct {
		user    string
		loading bool
		id      string
		keys    []string
		want    int16
		configs int
	}{
		"the right node":            {"node", false, "1", identity, 0, 2},
		"another node":              {"node", false, "2", identity, kerr.InvalidRequest.Code, 0},
		"more keys":                 {"node", false, "1", append(identity, "log.dirs"), kerr.ClusterAuthorizationFailed.Code, 0},
		"all keys":                  {"node", false, "1", nil, kerr.ClusterAuthorizationFailed.Code, 0},
		"a client posing as a node": {"nobody", false, "1", identity, kerr.ClusterAuthorizationFailed.Code, 0},
		"before the ACLs":           {"node", true, "1", identity, kerr.UnknownServerError.Code, 0},
		"a super user before them":  {"root", true, "1", identity, 0, 2},
	} {
		r := newSecuredRig(t)
		r.grants.allow("node", "CLUSTER_ACTION CLUSTER")
		r.grants.loading = c.loading
		req := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: c.id, ConfigNames: c.keys},
		}}
		call := r.callAs(c.user, req)
		call.Conn.SetSoftware(network.Software{Name: "weir", Version: "4.3.1"})
		got := r.decoded(req, r.node.BrokerTable().serve(t.Context(), call, req)).(*kmsg.DescribeConfigsResponse).Resources[0]
		if got.ErrorCode != c.want || len(got.Configs) != c.configs {
			t.Errorf("%s: error %d with %d keys, want %d with %d", name, got.ErrorCode, len(got.Configs), c.want, c.configs)
		}
	}
}
