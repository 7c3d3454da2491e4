package clients

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/common/config"
	"weir/internal/ops/tool/haproxy"
	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

const (
	proxiedPort = 9094
	healthPort  = 9404
	// recordInterval lets 28 clients and three JVMs share two cores.
	recordInterval = 300 * time.Millisecond
)

// apacheCheck stands in for /livez, which Apache Kafka lacks. It sends ApiVersions v0, and expects its correlation id and no error.
const apacheCheck = `option tcp-check
  tcp-check send-binary 0000000a0012000077656972ffff
  tcp-check expect binary 776569720000`

// proxiedCluster is three nodes on their own hosts, which clients reach both directly and through HAProxy.
type proxiedCluster struct {
	*meter
	proxyAddrs []string
	proxy      *exec.Cmd
	proxyLog   func() string
	started    int // numbers the clients and topics
}

func startProxiedCluster(t *testing.T, system testnode.System) *proxiedCluster {
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{System: system}), Hosts: true,
		Props: map[string]string{
			"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PROXY:PLAINTEXT",
			"weir.metrics.listener":          fmt.Sprint(":", healthPort),
			"offsets.topic.num.partitions":   "1", // so that one of the nodes coordinates all groups
			"log.segment.delete.delay.ms":    "0", // frees the disk between the rounds of measureCost
		},
	})
	c := &proxiedCluster{}
	var routes []haproxy.Route
	for _, n := range cluster.Nodes {
		host, _, _ := strings.Cut(n.Addr, ":")
		front, back := config.HostPort{Host: "127.0.0.1", Port: testnode.FreePort(t)}, config.HostPort{Host: host, Port: proxiedPort}
		n.SetProp(t, "advertised.listeners", fmt.Sprintf("%s,PROXY://%s", n.Prop("listeners"), front))
		n.SetProp(t, "listeners", fmt.Sprintf("%s,PROXY://:%d", n.Prop("listeners"), proxiedPort))
		routes = append(routes, haproxy.Route{Broker: n.ID, Bind: front, Target: back, Health: back})
		c.proxyAddrs = append(c.proxyAddrs, front.String())
	}
	c.meter = newMeter(t, 3, cluster)
	c.createTopic(t, feedTopic)
	if system == testnode.Apache {
		c.startProxy(t, strings.Replace(haproxy.Render(routes), "option httpchk GET /livez", apacheCheck, 1))
		return c
	}
	out := testnode.Weir(t, "", "cluster", "haproxy", "--bootstrap-server", c.addrs[0])
	if out.Code != 0 || out.Stderr != "" {
		t.Fatalf("weir cluster haproxy: %+v", out)
	}
	c.startProxy(t, out.Stdout)
	return c
}

func (c *proxiedCluster) startProxy(t *testing.T, configuration string) {
	file := filepath.Join(t.TempDir(), "weir.cfg")
	failOn(t, os.WriteFile(file, []byte(configuration), 0o644))
	c.proxy = exec.Command("haproxy", "-db", "-dW", "-f", file) // in the foreground, and a warning is an error
	c.proxyLog = gauge.StartProcess(t, "haproxy", c.proxy)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("end of HAProxy's log:\n%s", c.proxyLog())
		}
	})
	testnode.Until(t, testnode.Patience, "HAProxy listens", func() error {
		conn, err := net.Dial("tcp", c.proxyAddrs[2])
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// startClient starts a producer, or the only consumer of a new group.
func (c *proxiedCluster) startClient(t *testing.T, l gauge.Library, r gauge.Role, proxied bool, settings ...string) *gauge.Gauge {
	c.started++
	spec := gauge.Spec{
		Library: l, Role: r, Servers: c.addrs, Topic: gapTopic, Interval: recordInterval, Settings: settings,
		Name: fmt.Sprintf("%s-%s-%d", l, r, c.started), Partitions: c.partitionCount,
	}
	if proxied {
		spec.Servers, spec.Name = c.proxyAddrs, spec.Name+"-proxied"
	}
	if r == gauge.Consumer {
		spec.Topic = feedTopic
	}
	return startGauge(t, spec)
}

// awaitSteady lets the clients run on a whole cluster for a while. It returns their longest pause meanwhile, and forgets all pauses.
func (c *proxiedCluster) awaitSteady(t *testing.T, gauges []*gauge.Gauge) time.Duration {
	takeLongest := func() (longest time.Duration) {
		gauge.AwaitProgress(t, gapPatience, gauges)
		for _, g := range gauges {
			longest = max(longest, slices.Max(g.TakeGaps()))
		}
		return longest
	}
	c.settle(t)
	takeLongest()
	time.Sleep(franzMetadataAge) // the age of the clients' metadata is an input of the measurement
	return takeLongest()
}
