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

	"weir/internal/base/escape"
)

// A name can lead to another node, as when pods swap addresses and DNS follows later, and most requests do not name their
// receiver. So a new connection asks whom it has reached before it carries anything else. The requests change nothing, need no
// quorum, and share one round trip:
//
//	node id     DescribeConfigs of the broker resource with the intended id, which every other node refuses
//	cluster id  at a broker's listener, DescribeCluster
//	            at a controller's, where that needs ALTER on the cluster, a Vote for no partition

// Mismatch is the cause of a WrongPeer error: what is known of the node that was reached instead.
type Mismatch struct {
	Node           int32 // -1 if it is unknown
	OtherCluster   bool
	Cluster        string // the id of the other cluster; empty if the node does not tell it
	BrokerListener bool
}

func (m *Mismatch) Error() string {
	switch {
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

// verify returns a WrongPeer error if the peer is another node or belongs to another cluster. A peer that does not tell is
// accepted, since telling the id needs a permission that this node may lack. The caller holds the turn.
//
// ApiVersions v5 (KIP-1242) has the peer compare both ids. Once hello sends them, this is needed only for older peers.
func (n *conn) verify(ctx context.Context) error {
	o := &n.client.o
	if o.Cluster == "" {
		return nil
	}
	found := &Mismatch{Node: -1, BrokerListener: !n.serves(kmsg.Vote)}
	var reqs []kmsg.Request
	if !found.BrokerListener {
		reqs = append(reqs, &kmsg.VoteRequest{ClusterID: &o.Cluster, VoterID: -1})
	} else if n.serves(kmsg.DescribeCluster) {
		reqs = append(reqs, kmsg.NewPtrDescribeClusterRequest())
	}
	if o.Node >= 0 && n.serves(kmsg.DescribeConfigs) {
		reqs = append(reqs, &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			ResourceName: strconv.Itoa(int(o.Node)),
			ConfigNames:  identityKeys,
		}}})
	}
	responses, err := n.pipeline(ctx, reqs)
	if err != nil {
		return err
	}
	for _, response := range responses {
		switch res := response.(type) {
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
			found.Node = n.readIdentity(res)
		}
	}
	if found.OtherCluster && !found.BrokerListener {
		found.Cluster = n.controllerCluster(ctx)
	}
	if found.OtherCluster || found.Node >= 0 && found.Node != o.Node {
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
var ownID = regexp.MustCompile(`^Unexpected broker id, expected (\d+)`)

// readIdentity returns the id of the node that responded, or -1, and notes its limit for requests.
func (n *conn) readIdentity(res *kmsg.DescribeConfigsResponse) int32 {
	if len(res.Resources) != 1 {
		return -1
	}
	o, r := &n.client.o, &res.Resources[0]
	switch r.ErrorCode {
	case 0:
		for _, c := range r.Configs {
			if c.Name == keyMaxRequest && c.Value != nil {
				n.maxRequest = parseNumber(*c.Value)
			}
		}
		return o.Node
	case kerr.InvalidRequest.Code:
		if r.ErrorMessage != nil {
			if match := ownID.FindStringSubmatch(*r.ErrorMessage); match != nil {
				return parseNumber(match[1])
			}
		}
	case kerr.UnknownServerError.Code:
		if !n.unconfirmedSince.IsZero() { // a controller that has not loaded its ACLs: no permission is missing, and dropIfUnconfirmed follows
			return -1
		}
	}
	o.Failures.warnUnverified(o.Node, n.addr, kerr.ErrorForCode(r.ErrorCode), o.Clock.Now())
	return -1
}

// parseNumber returns -1 for anything but a number that fits.
func parseNumber(text string) int32 {
	number, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return -1
	}
	return int32(number)
}

// controllerCluster returns the cluster id of a controller, or "" if it does not tell.
func (n *conn) controllerCluster(ctx context.Context) string {
	const controllerEndpoints = 2
	r, err := n.roundTrip(ctx, &kmsg.DescribeClusterRequest{EndpointType: controllerEndpoints})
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
	if host == "localhost" || net.ParseIP(host).IsLoopback() {
		return "a loopback address is valid only on its own machine; check advertised.listeners of that node and the controllers' addresses"
	}
	return "this ends when DNS catches up with a node that has moved; otherwise check advertised.listeners and the controllers' addresses"
}
