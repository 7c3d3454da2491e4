package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/network"
)

func TestNodesVerifyEachOtherWithoutRights(t *testing.T) {
	identity, node := []string{"node.id", "socket.request.max.bytes"}, network.Software{Name: "weir", Version: "4.3.1"}
	for name, c := range map[string]struct {
		software network.Software
		id       string
		keys     []string
		want     int16
		configs  int
	}{
		"the right node": {node, "1", identity, 0, 2},
		"another node":   {node, "2", identity, kerr.InvalidRequest.Code, 0},
		"more keys":      {node, "1", append(identity, "log.dirs"), kerr.ClusterAuthorizationFailed.Code, 0},
		"all keys":       {node, "1", nil, kerr.ClusterAuthorizationFailed.Code, 0},
		"a client":       {network.Software{}, "1", identity, kerr.ClusterAuthorizationFailed.Code, 0},
	} {
		r := newSecuredRig(t)
		req := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: c.id, ConfigNames: c.keys},
		}}
		call := r.callAs("nobody", req)
		call.Conn.SetSoftware(c.software)
		got := r.decoded(req, r.node.BrokerTable().serve(t.Context(), call, req)).(*kmsg.DescribeConfigsResponse).Resources[0]
		if got.ErrorCode != c.want || len(got.Configs) != c.configs {
			t.Errorf("%s: error %d with %d keys, want %d with %d", name, got.ErrorCode, len(got.Configs), c.want, c.configs)
		}
	}
}
