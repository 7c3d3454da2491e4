package wire

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// claim is the ids with which a client names the node that it wants to reach (KIP-1242).
type claim struct {
	cluster *string
	node    int32
}

func claims() []claim {
	const other = "AAAAAAAAAAAAAAAAAAAABA"
	return []claim{
		{nil, -1}, {ptr(clusterID), 1}, {ptr(clusterID), 2}, {ptr(other), 1}, {ptr(other), 2}, {ptr(""), 1},
		{ptr(clusterID), -1}, {ptr(other), -1}, {ptr(""), -1}, {nil, 1}, {nil, 2}, {nil, -2}, {ptr(clusterID), -2},
	}
}

// identify sends a claim and records the response.
func (s *session) identify(c claim, software string) {
	s.Helper()
	req := apiVersionsRequest()
	req.ClusterID, req.NodeID, req.ClientSoftwareName = c.cluster, c.node, software
	what := fmt.Sprintf("cluster %q, node %d, software %q", str(c.cluster), c.node, software)
	r, err := s.c.do(req, 5)
	if err != nil {
		s.note("%s: the connection is closed", what)
		return
	}
	res := r.(*kmsg.ApiVersionsResponse)
	s.note("%s: error %d, APIs listed: %t, features listed: %t", what, res.ErrorCode, len(res.ApiKeys) > 0, len(res.SupportedFeatures) > 0)
}

func apiVersionsIdentity(s *session) {
	for _, listener := range [][2]string{{"a broker's listener", s.node.main}, {"a controller's listener", s.node.ctl}} {
		s.note("> %s, on one connection", listener[0])
		s.c = s.dialTo(listener[1])
		for _, c := range claims() {
			s.identify(c, "wire")
		}
		s.identify(claim{ptr(clusterID), 2}, "-")
	}
}

func apiVersionsIdentitySASL(s *session) {
	s.note("> before the login, each on a new connection")
	for _, c := range claims() {
		s.c = s.dialTo(s.node.second)
		s.identify(c, "wire")
		res, err := s.c.do(&kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"}, 1)
		s.note("  the handshake follows: %t", err == nil && res.(*kmsg.SASLHandshakeResponse).ErrorCode == 0)
	}
	s.note("> before the login, on one connection")
	s.c = s.dialTo(s.node.second)
	s.identify(claim{nil, 1}, "wire")
	s.identify(claim{ptr(clusterID), 1}, "wire")
	s.note("> after the login of a user without permissions")
	s.login("dave")
	for _, c := range claims() {
		s.identify(c, "wire")
	}
}
