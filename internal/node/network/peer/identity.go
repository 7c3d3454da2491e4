package peer

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
)

// A name can lead to another node, as when pods swap addresses and DNS follows later, and most requests do not name their
// receiver. So a new connection asks whom it has reached before it carries anything else. The requests change nothing, need no
// quorum, and share one round trip.
//
// A broker that serves ApiVersions v5 compares both ids itself (KIP-1242), but only after the login. Older brokers, and
// controllers of any version, do not; there the ids are found like this:
//
//	node id     DescribeConfigs of the broker resource with the intended id, which every other node refuses
//	cluster id  at a broker's listener, DescribeCluster
//	            at a controller's, where that needs ALTER on the cluster, a Vote for no partition
//
// Every peer gets the DescribeConfigs, because it also returns the peer's limit for requests.

// Mismatch is the cause of a WrongPeer error: what is known of the node that was reached instead.
type Mismatch struct {
	Node           int32 // -1 if it is unknown
	OtherCluster   bool
	Cluster        string // the id of the other cluster; empty if the node does not tell it
	BrokerListener bool
}

func (m *Mismatch) Error() string {
	switch {
	case !m.OtherCluster && m.Node < 0:
		return "the address leads to another node"
	case !m.OtherCluster:
		return fmt.Sprintf("the address leads to node %d", m.Node)
	case m.Cluster == "":
		return "the address leads to a node of another cluster"
	}
	return "the address leads to a node of cluster " + escape.Text(m.Cluster)
}

const keyMaxRequest = "socket.request.max.bytes"

var identityKeys = []string{"node.id", keyMaxRequest}

// IsIdentityRequest reports whether req is the one with which a new connection verifies a node's id.
func IsIdentityRequest(req *kmsg.DescribeConfigsRequest) bool {
	return len(req.Resources) == 1 && req.Resources[0].ResourceType == kmsg.ConfigResourceTypeBroker &&
		slices.Equal(req.Resources[0].ConfigNames, identityKeys)
}

// NewIdentityRequest returns the DescribeConfigs that every node but the given one refuses with INVALID_REQUEST.
func NewIdentityRequest(node int32) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		ResourceName: strconv.Itoa(int(node)),
		ConfigNames:  identityKeys,
	}}}
}

// claimVersion is the first version of ApiVersions that carries ids.
const claimVersion = 5

// NewClaim returns the ApiVersions request that has a broker compare its ids with the given ones. ReadClaim reads the response.
func NewClaim(cluster string, node int32) *kmsg.ApiVersionsRequest {
	req := newHello()
	req.ClusterID, req.NodeID = &cluster, node
	return req
}

// Verdict is what the response to a claim proves.
type Verdict int8

// The verdicts. Unchecked comes from a peer that does not compare ids.
const (
	Unchecked Verdict = iota
	Confirmed
	Refuted
)

// ReadClaim returns the verdict in the response to a claim that was sent after the login.
func ReadClaim(res *kmsg.ApiVersionsResponse) Verdict {
	isController := slices.ContainsFunc(res.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(kmsg.Vote) })
	switch {
	case res.ErrorCode == kerr.RebootstrapRequired.Code:
		return Refuted
	case res.ErrorCode == 0 && res.Version >= claimVersion && !isController:
		return Confirmed
	}
	return Unchecked
}

// identityRequests returns the requests that verify sends. DescribeConfigs is the last.
func (n *conn) identityRequests() (reqs []kmsg.Request) {
	o := &n.client.o
	switch {
	case n.serves(kmsg.Vote):
		reqs = append(reqs, &kmsg.VoteRequest{ClusterID: &o.Cluster, VoterID: -1})
	case o.Node >= 0 && n.versions[int16(kmsg.ApiVersions)].Max >= claimVersion:
		reqs = append(reqs, NewClaim(o.Cluster, o.Node))
	case n.serves(kmsg.DescribeCluster):
		reqs = append(reqs, kmsg.NewPtrDescribeClusterRequest())
	}
	if o.Node >= 0 && n.serves(kmsg.DescribeConfigs) {
		reqs = append(reqs, NewIdentityRequest(o.Node))
	}
	return reqs
}

// verify returns a WrongPeer error if the peer is another node or belongs to another cluster. A peer that neither compares nor
// tells its ids is accepted, since telling needs a permission that this node may lack. The caller holds the turn.
func (n *conn) verify(ctx context.Context) error {
	o := &n.client.o
	if o.Cluster == "" {
		return nil
	}
	responses, err := n.pipeline(ctx, n.identityRequests())
	if err != nil {
		return err
	}
	found, verdict := &Mismatch{Node: -1, BrokerListener: !n.serves(kmsg.Vote)}, Unchecked
	for _, response := range responses {
		switch res := response.(type) {
		case *kmsg.ApiVersionsResponse:
			verdict = ReadClaim(res)
		case *kmsg.VoteResponse:
			found.OtherCluster = res.ErrorCode == kerr.InconsistentClusterID.Code
			if res.ErrorCode != kerr.InvalidRequest.Code {
				n.unconfirmedSince = o.Clock.Now()
			}
		case *kmsg.DescribeClusterResponse:
			if res.ErrorCode == 0 && res.ClusterID != o.Cluster {
				found.OtherCluster, found.Cluster = true, res.ClusterID
			}
		case *kmsg.DescribeConfigsResponse:
			if found.Node, err = n.readIdentity(res); err != nil && verdict == Unchecked {
				o.Failures.warnUnverified(o.Node, n.addr, err, o.Clock.Now())
			}
		}
	}
	if verdict == Refuted || found.OtherCluster && !found.BrokerListener { // neither response names the cluster
		if id := n.describeCluster(ctx); id != "" && id != o.Cluster {
			found.Cluster = id
		}
		found.OtherCluster = found.OtherCluster || found.Cluster != "" || found.Node == o.Node
	}
	if verdict == Refuted || found.OtherCluster || found.Node >= 0 && found.Node != o.Node {
		return n.client.fail(WrongPeer, n.addr, found)
	}
	return nil
}

// dropIfUnconfirmed ends a connection to a controller that did not confirm its cluster and still refuses requests: another cluster's
// ACLs deny this node before its id is compared. The interval keeps a lack of rights from causing a login for each request.
func (n *conn) dropIfUnconfirmed(res kmsg.Response) {
	const interval = time.Second
	if n.unconfirmedSince.IsZero() || n.client.o.Clock.Now().Sub(n.unconfirmedSince) < interval {
		return
	}
	if code, _ := denialIn(res); code != 0 {
		n.fail(Canceled, errors.New("the peer refuses requests, and may belong to another cluster"))
	}
}

func (n *conn) serves(key kmsg.Key) bool {
	_, ok := choose(int16(key), 0, n.versions)
	return ok
}

// ownID finds the id in the message with which a node refuses to describe another one.
var ownID = regexp.MustCompile("^" + meaning.TextOtherBroker + ` (\d+)`)

// readIdentity returns the id of the node that responded, or -1, and notes its limit for requests. The error is a refusal to tell.
func (n *conn) readIdentity(res *kmsg.DescribeConfigsResponse) (int32, error) {
	if len(res.Resources) != 1 {
		return -1, nil
	}
	o, r := &n.client.o, &res.Resources[0]
	switch r.ErrorCode {
	case 0:
		for _, c := range r.Configs {
			if c.Name == keyMaxRequest && c.Value != nil {
				n.maxRequest = parseNumber(*c.Value)
			}
		}
		return o.Node, nil
	case kerr.InvalidRequest.Code:
		if r.ErrorMessage != nil {
			if match := ownID.FindStringSubmatch(*r.ErrorMessage); match != nil {
				return parseNumber(match[1]), nil
			}
		}
	case kerr.UnknownServerError.Code:
		if !n.unconfirmedSince.IsZero() { // a controller that has not loaded its ACLs: no permission is missing, and dropIfUnconfirmed follows
			return -1, nil
		}
	}
	return -1, kerr.ErrorForCode(r.ErrorCode)
}

// parseNumber returns -1 for anything but a number that fits.
func parseNumber(text string) int32 {
	number, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return -1
	}
	return int32(number)
}

// describeCluster returns the peer's cluster id, or "" if it does not tell.
func (n *conn) describeCluster(ctx context.Context) string {
	const controllerEndpoints = 2
	req := kmsg.NewPtrDescribeClusterRequest()
	if n.serves(kmsg.Vote) {
		req.EndpointType = controllerEndpoints
	}
	r, err := n.roundTrip(ctx, req)
	if res, ok := r.(*kmsg.DescribeClusterResponse); ok && err == nil && res.ErrorCode == 0 {
		return res.ClusterID
	}
	return ""
}

// certifiesAnotherHost reports whether a TLS handshake failed on the name in a certificate. Only the verifier can say so: it may
// accept a common name, or check no name at all.
func certifiesAnotherHost(err error) bool {
	return errors.As(err, new(x509.HostnameError))
}

// reachedAnother reports whether err shows that a dial reached someone else than the intended node.
func reachedAnother(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (e.Kind == WrongPeer || e.otherHost)
}

// wrongPeerHint says what to do about a dial of address, a host:port, that reached another node.
func wrongPeerHint(address string) string {
	host, _, _ := net.SplitHostPort(address)
	if config.IsLoopback(host) {
		return "a loopback address is valid only on its own machine; check advertised.listeners of that node and the controllers' addresses"
	}
	return "this ends when DNS catches up with a node that has moved; otherwise check advertised.listeners and the controllers' addresses"
}
