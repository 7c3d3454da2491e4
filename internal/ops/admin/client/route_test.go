package client

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

func TestFirstSuccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		try := func(ctx context.Context, server string) (bool, error) {
			switch server {
			case "silent":
				<-ctx.Done()
				return false, ctx.Err()
			case "down":
				return false, syscall.ECONNREFUSED
			case "rejecting":
				return false, kerr.SaslAuthenticationFailed
			case "spare":
				t.Error("a server was tried after another had responded")
			}
			return true, nil
		}
		start := time.Now()
		_, chosen, err := FirstSuccess(t.Context(), []string{"silent", "down", "up", "spare"}, headStart, try)
		if took := time.Since(start); chosen != "up" || err != nil || took != headStart {
			t.Errorf("%q after %v, %v", chosen, took, err)
		}
		if _, _, err := FirstSuccess(t.Context(), []string{"down", "rejecting", "down"}, headStart, try); !IsRejection(err) {
			t.Errorf("a server that is down hides the wrong password: %v", err)
		}
	})
}

func TestOnlyKafkaNamesGetJavaWording(t *testing.T) {
	for name, want := range map[string]string{
		"kafka-topics": "Timed out waiting for a node assignment. Call: listTopics", "weir topics": "No response from the cluster",
	} {
		c := &Client{waits: newWaitReporter(&cli.Env{Name: name}, nil)}
		if err := c.Explain("listTopics", syscall.ECONNREFUSED); err.Error() != want || !errors.As(err, new(NoResponseError)) {
			t.Errorf("%s: %#v", name, err)
		}
	}
}

// serveOnlyProduce responds to every request with the ApiVersions of a broker that supports nothing but Produce.
func serveOnlyProduce(conn net.Conn) {
	defer conn.Close()
	for request := make([]byte, 1024); ; {
		if _, err := conn.Read(request); err != nil {
			return
		}
		resp := kmsg.ApiVersionsResponse{Version: int16(request[7]), ApiKeys: []kmsg.ApiVersionsResponseApiKey{{}, {ApiKey: 18}}}
		body := resp.AppendTo(slices.Clone(request[8:12]))
		conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
}

func TestUnsupportedRequestHasATypedError(t *testing.T) {
	c, err := Connect(Options{Bootstrap: "old:1"}, kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go serveOnlyProduce(theirs)
		return ours, nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Cluster(t.Context(), "describeCluster", false)
	if !errors.Is(err, kerr.UnsupportedVersion) || err.Error() != "The node does not support DESCRIBE_CLUSTER" {
		t.Errorf("%#v", err)
	}
}

func TestRefusingClusterFailsAtOnce(t *testing.T) {
	refuse := kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	})
	for _, o := range []Options{{Bootstrap: "a:1"}, {Bootstrap: "a:1,b:1,c:1"}, {Bootstrap: "a:1,b:1", Controllers: true}} {
		synctest.Test(t, func(t *testing.T) {
			c, err := Connect(o, refuse)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			start := time.Now()
			_, toAny := c.Metadata(t.Context(), "listTopics")
			_, routed := c.Coordinator(t.Context(), GroupCoordinator, "g")
			sharded := c.SendSharded(t.Context(), "listGroups", kmsg.NewPtrListGroupsRequest())[0].Err
			for _, err := range []error{toAny, routed, sharded, c.UnregisterBroker(t.Context(), 1)} {
				if took := time.Since(start); !errors.Is(err, syscall.ECONNREFUSED) || took >= reconnectTimeout/2 {
					t.Errorf("%s: %v after %v", o.Bootstrap, err, took)
				}
			}
		})
	}
}

func TestLoginWithoutSASLGetsAHint(t *testing.T) {
	f, ok := errors.AsType[*cli.Failure](new(Client).Explain("listTopics", kerr.IllegalSaslState))
	if !ok || !strings.Contains(f.Hint, "security.protocol") {
		t.Errorf("%#v", f)
	}
}
