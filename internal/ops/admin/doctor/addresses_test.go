package doctor

import (
	"context"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reached is what a connection to a broker's address finds.
type reached struct {
	err         error
	cluster     string
	configsCode int16
	versions    kmsg.ApiVersionsResponse
}

func (r reached) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch {
	case r.err != nil:
		return nil, r.err
	case req.Key() == kmsg.ApiVersions.Int16():
		return &r.versions, nil
	case req.Key() == kmsg.DescribeCluster.Int16():
		return &kmsg.DescribeClusterResponse{ClusterID: r.cluster}, nil
	}
	return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{ErrorCode: r.configsCode}}}, nil
}

func TestWrongAdvertisedAddressIsNamed(t *testing.T) {
	refused := reached{err: syscall.ECONNREFUSED}
	refuted := kmsg.ApiVersionsResponse{Version: 5, ErrorCode: kerr.RebootstrapRequired.Code}
	controller := kmsg.ApiVersionsResponse{Version: 5, ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.Vote.Int16()}}}
	for name, x := range map[string]struct {
		others, address string
		found           reached
		want            string
	}{
		"right":             {"node1:9092", "node3:9092", reached{cluster: "ours"}, ""},
		"id denied":         {"node1:9092", "node3:9092", reached{cluster: "ours", configsCode: kerr.ClusterAuthorizationFailed.Code}, ""},
		"swapped":           {"node1:9092", "node2:9092", reached{cluster: "ours", configsCode: kerr.InvalidRequest.Code}, "another broker of this"},
		"another cluster":   {"node1:9092", "other:9092", reached{cluster: "theirs"}, "a node of cluster theirs"},
		"v5, right":         {"node1:9092", "node3:9092", reached{versions: kmsg.ApiVersionsResponse{Version: 5}}, ""},
		"v5, swapped":       {"node1:9092", "node2:9092", reached{cluster: "ours", versions: refuted}, "another broker of this"},
		"v5, other cluster": {"node1:9092", "other:9092", reached{cluster: "theirs", versions: refuted}, "a node of cluster theirs"},
		"v5, a controller":  {"node1:9092", "other:9093", reached{cluster: "theirs", versions: controller}, "a node of cluster theirs"},
		"unknown name":      {"node1:9092", "nod3:9092", reached{err: fmt.Errorf("dial: %w", &net.DNSError{})}, "cannot be resolved"},
		"localhost":         {"node1:9092", "localhost:9092", refused, "only on its own machine"},
		"one machine":       {"127.0.0.1:9092", "localhost:9094", refused, "does not answer"},
		"dead":              {"node1:9092", "node3:9092", refused, "does not answer"},
	} {
		c := healthy()
		c.ID, c.Brokers[0].Address, c.Brokers[1].Address, c.Brokers[2].Address = "ours", x.others, x.others, x.address
		c.probeBroker(t.Context(), &c.Brokers[2], x.found)
		text := fmt.Sprint(Check(c))
		if x.want == "" {
			if text != "[]" {
				t.Errorf("%s: %s", name, text)
			}
			continue
		}
		if c.Alive(3) || !strings.Contains(text, x.want) || !strings.Contains(text, x.address) {
			t.Errorf("%s: alive %t, %s", name, c.Alive(3), text)
		}
	}
}

func TestWrongAddressOfABrokerWithoutReplicasIsNamed(t *testing.T) {
	c := healthy()
	c.Topics = nil
	c.probeBroker(t.Context(), &c.Brokers[2], reached{cluster: "theirs"})
	if text := fmt.Sprint(Check(c)); !strings.Contains(text, "the address of broker 3 leads to another node") {
		t.Error(text)
	}
}

func TestBrokerWithAWrongAddressIsNotCalledDown(t *testing.T) {
	c := healthy()
	c.Topics[0].Partitions[0].Leader, c.Topics[0].Partitions[0].InSync = 3, []int32{3}
	c.probeBroker(t.Context(), &c.Brokers[2], reached{cluster: "theirs"})
	text := fmt.Sprint(Check(c))
	if strings.Count(text, "leads to another node") != 1 || strings.Contains(text, "is down") || strings.Contains(text, "start broker") {
		t.Error(text)
	}
}

func TestBrokerThatTheControllerHearsFromHasNotDied(t *testing.T) {
	for _, x := range []struct {
		address string
		err     error
		want    string
	}{
		{"node3:9092", syscall.EHOSTUNREACH, "broker 3 runs, but cannot be reached"},
		{"3f9a1c7e22b0:9092", &net.DNSError{Err: "no such host", Name: "3f9a1c7e22b0"}, "cannot be resolved"},
	} {
		c := healthy()
		c.Brokers[2].Address, c.Brokers[2].Fetches = x.address, true
		c.Topics[0].Partitions[0].InSync = []int32{1, 2}
		c.probeBroker(t.Context(), &c.Brokers[2], reached{err: x.err})
		found := Check(c)
		text := fmt.Sprint(found)
		if len(found) != 1 || !strings.Contains(text, x.want) || !strings.Contains(text, x.address) || !strings.Contains(text, x.err.Error()) ||
			strings.Contains(text, "start broker") || strings.Contains(text, "start the broker") {
			t.Error(text)
		}
	}
}

func TestBrokersThatShareAnAddressAreOneFinding(t *testing.T) {
	here := reached{configsCode: kerr.InvalidRequest.Code}
	elsewhere := reached{err: syscall.ECONNREFUSED}
	for evidence, found := range map[string][]reached{"another broker": {{}, here, here}, "connection refused": {elsewhere, elsewhere, elsewhere}} {
		c := healthy()
		for i := range c.Brokers {
			c.Brokers[i].Address = "localhost:9092"
			c.probeBroker(t.Context(), &c.Brokers[i], found[i])
		}
		got := Check(c)
		if len(got) != 1 || got[0].Title != "brokers 1, 2, 3 advertise the same address" ||
			!strings.Contains(got[0].Why, `"localhost:9092", a loopback address`) || !strings.Contains(got[0].Why, evidence) {
			t.Errorf("%+v", got)
		}
	}
}
