package cluster

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/network/peer"
	"weir/test/harness/testnode"
)

func TestPeerIdentity(t *testing.T) {
	t.Parallel()
	checkIdentities(t, testnode.Ours)
}

func TestPeerIdentityOfApacheKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	t.Parallel()
	checkIdentities(t, testnode.Apache)
}

func TestToolsNameAMisroutedAddress(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}}})
	right, wrong := c.Node(1), c.Node(2)
	right.Start(t)
	wrong.SetProp(t, "advertised.listeners", "PLAINTEXT://"+strings.Replace(right.Addr, "127.0.0.1", "localhost", 1))
	wrong.Launch(t)
	for want, args := range map[string][]string{
		"where another broker of this cluster responds": {"doctor", "--quick"},
		"leads to another node; weir doctor":            {"log-dirs", "--describe"},
	} {
		testnode.Until(t, testnode.Patience, args[0]+" names the cause", func() error {
			out := testnode.Weir(t, "", append(args, "--bootstrap-server", right.Addr)...)
			if text := out.Stdout + out.Stderr; !strings.Contains(text, want) {
				return errors.New(text)
			}
			return nil
		})
	}
}

// checkIdentities asks the controller of node 1 before there is a quorum, and then its broker.
func checkIdentities(t *testing.T, system testnode.System) {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{System: system}, {System: system, Roles: testnode.ControllerOnly}},
		Props: map[string]string{
			"authorizer.class.name":    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":              "User:ANONYMOUS",
			"socket.request.max.bytes": "100000",
		},
	})
	n := c.Node(1)
	n.Launch(t)
	checkIdentity(t, n.Controller)
	c.Node(2).Launch(t)
	n.WaitReady(t)
	checkIdentity(t, n.Controller)
	checkIdentity(t, n.Addr)
}

func checkIdentity(t *testing.T, address string) {
	t.Helper()
	client := func(node int32, cluster string) *peer.Client {
		c := peer.New(peer.Options{
			Node:      node,
			Cluster:   cluster,
			ClientID:  "test",
			Addresses: func() []string { return []string{address} },
			Clock:     clock.System{},
			Logger:    slog.New(slog.DiscardHandler),
		})
		t.Cleanup(c.Close)
		return c
	}
	right := client(1, testnode.ClusterID)
	testnode.Until(t, 3*testnode.Patience, "a connection to "+address, func() error { return right.Connect(t.Context()) })
	large := &kmsg.CreateTopicsRequest{Topics: make([]kmsg.CreateTopicsRequestTopic, 20000)}
	if _, err := right.Do(t.Context(), large); peer.KindOf(err) != peer.TooLarge {
		t.Errorf("%s, a request above its limit: %v", address, err)
	}
	err := client(2, testnode.ClusterID).Connect(t.Context())
	if found, ok := errors.AsType[*peer.Mismatch](err); !ok || found.Node != 1 || found.OtherCluster {
		t.Errorf("%s, taken for node 2: %v", address, err)
	}
	err = client(1, "AAAAAAAAAAAAAAAAAAAABA").Connect(t.Context())
	if found, ok := errors.AsType[*peer.Mismatch](err); !ok || !found.OtherCluster {
		t.Errorf("%s, taken for a node of another cluster: %v", address, err)
	}
}
