package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
)

const (
	firstAddr, secondAddr = "10.0.0.1:9093", "10.0.0.2:9093"
	testMaxRequest        = 1000
)

// identified is a node that tells who it is, and counts the requests that would have an effect.
type identified struct {
	id         int32
	cluster    string
	controller bool
	compares   bool // serves ApiVersions v5
	denies     bool // DescribeConfigs
	deniesVote bool
	effects    atomic.Int32
}

func (n *identified) serve(h wire.Header, req kmsg.Request) []byte {
	res := req.ResponseKind()
	switch q := req.(type) {
	case *kmsg.ApiVersionsRequest:
		served := map[kmsg.Key]wire.Range{
			kmsg.ApiVersions: {Max: 4}, kmsg.DescribeConfigs: {Max: 4}, kmsg.DescribeCluster: {Max: 1}, kmsg.Envelope: {},
			kmsg.SASLHandshake: {Max: 1}, kmsg.SASLAuthenticate: {Max: 2},
		}
		if n.controller {
			served[kmsg.Vote] = wire.Range{Max: 2}
		}
		if n.compares {
			served[kmsg.ApiVersions] = wire.Range{Max: 5}
		}
		if n.compares && !n.controller && q.ClusterID != nil && (*q.ClusterID != n.cluster || q.NodeID != n.id) {
			return wire.AppendResponse(nil, h, &kmsg.ApiVersionsResponse{Version: q.Version, ErrorCode: kerr.RebootstrapRequired.Code})
		}
		return peertest.Versions(h, req, served)
	case *kmsg.DescribeConfigsRequest:
		res = peertest.Identity(q, n.id, testMaxRequest)
		if n.denies {
			res.(*kmsg.DescribeConfigsResponse).Resources[0] = kmsg.DescribeConfigsResponseResource{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
		}
	case *kmsg.DescribeClusterRequest:
		res.(*kmsg.DescribeClusterResponse).ClusterID = n.cluster
	case *kmsg.VoteRequest:
		if n.deniesVote {
			return wire.AppendResponse(nil, h, &kmsg.VoteResponse{Version: q.Version, ErrorCode: kerr.ClusterAuthorizationFailed.Code})
		}
		n.effects.Add(int32(len(q.Topics)))
		if res.(*kmsg.VoteResponse).ErrorCode = kerr.InvalidRequest.Code; *q.ClusterID != n.cluster {
			res.(*kmsg.VoteResponse).ErrorCode = kerr.InconsistentClusterID.Code
		}
	case *kmsg.EnvelopeRequest:
		n.effects.Add(1)
	}
	return wire.AppendResponse(nil, h, res)
}

func verifying(o *Options) { o.Cluster = "ours" }

func TestWrongPeerIsDroppedAndTheNameResolvedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		wrong *identified
		lend  bool
		says  string
	}{
		"another broker":               {&identified{id: 2, cluster: "ours"}, true, "leads to node 2"},
		"another controller":           {&identified{id: 2, cluster: "ours", controller: true}, false, "leads to node 2"},
		"another cluster's broker":     {&identified{id: 3, cluster: "theirs"}, false, "cluster theirs"},
		"another cluster's controller": {&identified{id: 3, cluster: "theirs", controller: true}, true, "cluster theirs"},

		"v5, another broker":                   {&identified{id: 2, cluster: "ours", compares: true}, true, "leads to node 2"},
		"v5, another broker that hides its id": {&identified{id: 2, cluster: "ours", compares: true, denies: true}, false, "leads to another node"},
		"v5, another cluster's broker":         {&identified{id: 3, cluster: "theirs", compares: true, denies: true}, true, "cluster theirs"},
		"v5, another controller":               {&identified{id: 2, cluster: "ours", compares: true, controller: true}, false, "leads to node 2"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				right := &identified{id: 3, cluster: "ours", controller: c.wrong.controller, compares: c.wrong.compares, denies: c.wrong.denies}
				n := newNode(t, c.wrong.serve)
				n.Set(secondAddr, peertest.Serves(right.serve))
				logged, shared := watchFailures()
				ip, answered := "10.0.0.1", new(Answered)
				answered.add(firstAddr)
				client := n.client(verifying, shared, func(o *Options) {
					o.Addresses = func() []string { return []string{"node3:9093"} }
					o.Resolve = func(context.Context, string) ([]string, error) { return []string{ip}, nil }
					o.Lend, o.Answered = c.lend, answered
				})
				defer client.Close()
				for range 1000 {
					_, err := client.Do(t.Context(), kmsg.NewPtrEnvelopeRequest())
					if e := wantKind(t, err, WrongPeer); e.Sent() || e.Gone || client.Connected() {
						t.Fatalf("%v: sent %t, gone %t, connected %t", e, e.Sent(), e.Gone, client.Connected())
					}
					time.Sleep(10 * time.Millisecond) // synctest's clock
				}
				logged.wantOne(t, c.says)
				if dials := len(n.Dials()); dials > 20 || answered.Has(firstAddr) {
					t.Errorf("%d dials in 10 s; the address counts as the node's: %t", dials, answered.Has(firstAddr))
				}
				ip = "10.0.0.2"
				if _, err := client.Do(t.Context(), kmsg.NewPtrEnvelopeRequest()); err != nil {
					t.Fatal(err)
				}
				if c.wrong.effects.Load() != 0 || right.effects.Load() != 1 {
					t.Errorf("%d requests at the wrong node, %d at the right one", c.wrong.effects.Load(), right.effects.Load())
				}
			})
		})
	}
}

func TestWrongAddressOfOneNodeIsRightForAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, (&identified{id: 2, cluster: "ours"}).serve)
		_, shared := watchFailures()
		three, two := n.client(verifying, shared), n.client(verifying, shared, func(o *Options) { o.Node = 2 })
		defer three.Close()
		defer two.Close()
		wantKind(t, three.Connect(t.Context()), WrongPeer)
		if err := two.Connect(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestWrongPeerHidesNeitherTheNodeNorItsExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, (&identified{id: 2, cluster: "ours"}).serve)
		n.Set(secondAddr, peertest.Serves((&identified{id: 3, cluster: "ours"}).serve))
		c := n.client(verifying, func(o *Options) {
			o.Routes = func() []Route {
				return []Route{{Address: firstAddr}, {Address: "10.0.0.1:9094", Security: Probing(ProtocolSASLPlaintext)}, {Address: secondAddr}}
			}
		})
		defer c.Close()
		if _, err := c.Do(t.Context(), kmsg.NewPtrEnvelopeRequest()); err != nil {
			t.Fatal(err)
		}
		n.Set(secondAddr, peertest.Nobody())
		n.HangUp(secondAddr)
		synctest.Wait()
		if err := c.Connect(t.Context()); !IsGone(err) {
			t.Errorf("after the node's exit: %v", err)
		}
	})
}

func TestPeerThatHidesItsIDIsAcceptedWithAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logged, shared := watchFailures()
		c := newNode(t, (&identified{id: 3, cluster: "ours", denies: true}).serve).client(verifying, shared)
		defer c.Close()
		for range 2 {
			if err := c.Connect(t.Context()); err != nil {
				t.Fatal(err)
			}
			c.Disconnect()
		}
		logged.wantOne(t, "DESCRIBE_CONFIGS")
	})
}

func TestClusterThatDeniesEverythingIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, (&identified{id: 3, cluster: "theirs", controller: true, deniesVote: true}).serve)
		c := n.client(verifying)
		defer c.Close()
		req := &kmsg.VoteRequest{ClusterID: new("ours")}
		_, err := c.Do(t.Context(), req)
		wantKind(t, err, Denied)
		n.Set(firstAddr, peertest.Serves((&identified{id: 3, cluster: "ours", controller: true}).serve))
		for attempt := 0; err != nil && attempt < 10; attempt++ {
			_, err = c.Do(t.Context(), req)
		}
		if err != nil {
			t.Error(err)
		}
	})
}

func TestProbeCountsUnlessALoginFindsAnotherNode(t *testing.T) {
	for name, c := range map[string]struct {
		id    int32
		hangs bool
		want  Kind
	}{"the right node": {id: 3}, "another node": {id: 2, want: WrongPeer}, "a login that hangs": {id: 3, hangs: true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, (&identified{id: c.id, cluster: "ours"}).serve)
				probe := n.client(verifying, func(o *Options) { o.Security = Probing(ProtocolSASLPlaintext) })
				loggedIn := n.client(verifying, loggingIn("right"), func(o *Options) {
					if c.hangs {
						o.Dial = func(ctx context.Context, _ string) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() }
					}
				})
				defer probe.Close()
				defer loggedIn.Close()
				if err := probe.ProbeVerified(t.Context(), loggedIn); KindOf(err) != c.want {
					t.Errorf("%v, want %v", err, c.want)
				}
			})
		})
	}
}

func TestCertificateOfAnotherHostIsAnotherNode(t *testing.T) {
	s := newTLSNode(t, tls.NoClientCert)
	if err := s.client(t, "other.example", trusting(s.roots)).Connect(t.Context()); !reachedAnother(err) {
		t.Errorf("another name: %v", err)
	}
	if err := s.client(t, "broker.example", trusting(nil)).Connect(t.Context()); KindOf(err) != Rejected || reachedAnother(err) {
		t.Errorf("an unknown authority: %v", err)
	}
	expired := Security{TLS: func(string) *tls.Config {
		return &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(state tls.ConnectionState) error {
			cause := x509.CertificateInvalidError{Cert: state.PeerCertificates[0], Reason: x509.Expired}
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: cause}
		}}
	}}
	if err := s.client(t, "other.example", expired).Connect(t.Context()); KindOf(err) != Rejected || reachedAnother(err) {
		t.Errorf("an expired certificate where names are not checked: %v", err)
	}
}

func TestRequestAboveThePeersLimitIsNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := &identified{id: 3, cluster: "ours", compares: true}
		c := newNode(t, other.serve).client(verifying)
		defer c.Close()
		_, err := c.Do(t.Context(), &kmsg.EnvelopeRequest{RequestData: make([]byte, testMaxRequest)})
		if e := wantKind(t, err, TooLarge); e.Sent() || !strings.Contains(e.Error(), "socket.request.max.bytes is 1000") {
			t.Error(e)
		}
		long := []kmsg.DescribeConfigsRequestResource{{ResourceName: strings.Repeat("x", 1<<15)}}
		_, err = c.Do(t.Context(), &kmsg.DescribeConfigsRequest{Version: 4, Resources: long})
		if e := wantKind(t, err, TooLarge); e.Sent() || !strings.Contains(e.Error(), "a string exceeds") {
			t.Error(e)
		}
		if other.effects.Load() != 0 || !c.Connected() {
			t.Errorf("%d requests arrived; connected: %t", other.effects.Load(), c.Connected())
		}
	})
}

func FuzzIdentityResponse(f *testing.F) {
	f.Add("Unexpected broker id, expected 2 or empty string, but received 3")
	f.Add("Unexpected broker id, expected 99999999999999999999")
	f.Fuzz(func(t *testing.T, message string) {
		n := &conn{client: newNode(t, polite).client()}
		row := kmsg.DescribeConfigsResponseResource{ErrorCode: kerr.InvalidRequest.Code, ErrorMessage: &message}
		id, _ := n.readIdentity(&kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{row}})
		if id < -1 || id >= 0 && !strings.HasPrefix(message, "Unexpected broker id") {
			t.Errorf("%q names node %d", message, id)
		}
	})
}
