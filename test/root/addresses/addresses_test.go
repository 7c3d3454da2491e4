package addresses

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

const (
	topic       = "t"
	partitions  = 3
	dnsDelay    = 30 * time.Second
	resumeLimit = 5 * time.Second
	waitLimit   = 3 * testnode.Patience
)

func TestEveryPermutationOfAddressesWithLateDNS(t *testing.T) {
	testnode.NeedsNamespaces(t)
	t.Parallel()
	for voters, dynamic := range map[string]bool{"static": false, "dynamic": true} {
		for _, places := range [][3]int32{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {3, 2, 1}, {2, 3, 1}, {3, 1, 2}} {
			t.Run(fmt.Sprintf("%s/%d%d%d", voters, places[0], places[1], places[2]), func(t *testing.T) {
				t.Parallel()
				permute(t, dynamic, places)
			})
		}
	}
}

// permute kills the nodes that move and starts them at their new addresses. If none moves, it restarts all.
func permute(t *testing.T, dynamic bool, places [3]int32) {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Dynamic: dynamic,
		Hosts:   true,
		Named:   true,
	})
	c.Start(t)
	l, updateAddresses := startLoad(t, c)
	l.AwaitProgress(t, waitLimit)
	moving := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *testnode.Node) bool { return places[n.ID-1] == n.ID })
	restarting := moving
	if len(moving) == 0 {
		restarting = c.Nodes
	}
	for _, n := range restarting {
		n.Kill(t)
	}
	for _, n := range restarting {
		c.Hosts.Move(n, places[n.ID-1])
		n.Launch(t)
	}
	updateAddresses()

	time.Sleep(dnsDelay) // whatever is acknowledged while DNS is wrong must last too
	c.Hosts.UpdateDNS()
	right := time.Now()
	l.AwaitProgress(t, waitLimit)
	testnode.CheckDuration(t, "writes resume after DNS is right", time.Since(right), resumeLimit)

	awaitFullISRs(t, c)
	l.Stop(t)
	l.Verify(t)
	var logs strings.Builder
	for _, n := range c.Nodes {
		logs.WriteString(n.LogText(t))
	}
	if logged := strings.Contains(logs.String(), "a connection reached the wrong node"); logged != (len(moving) > 0) {
		t.Errorf("%d nodes moved; a wrong node is logged: %t", len(moving), logged)
	}
}

func TestZooKeeperMembersThatCallThemselvesTheWildcard(t *testing.T) {
	testnode.NeedsNamespaces(t)
	t.Parallel()
	members, brokers := testnode.NewZooKeeperEraHosts(t, "0.0.0.0")
	members.Start(t)
	brokers.Start(t)
	l, _ := startLoad(t, brokers)
	l.AwaitProgress(t, waitLimit)
	for i, member := range members.Nodes {
		member.Kill(t)
		createTopic(t, brokers, "without-"+strconv.Itoa(i))
		l.AwaitProgress(t, waitLimit)
		member.Start(t)
	}
	awaitFullISRs(t, brokers)
	l.Stop(t)
	l.Verify(t)
	for _, n := range slices.Concat(members.Nodes, brokers.Nodes) {
		if text := n.LogText(t); strings.Contains(text, "localhost") || strings.Contains(text, "reached the wrong node") {
			t.Errorf("node %d was given an address that is not the other node's", n.ID)
		}
	}
}

func createTopic(t *testing.T, c *testnode.Cluster, name string) {
	t.Helper()
	admin := kadm.NewClient(c.Client(t))
	testnode.Until(t, waitLimit, "topic "+name, func() error {
		_, err := admin.CreateTopic(t.Context(), partitions, 3, map[string]*string{"min.insync.replicas": new("2")}, name)
		if errors.Is(err, kerr.TopicAlreadyExists) { // an earlier attempt whose response was lost
			return nil
		}
		return err
	})
}

// startLoad writes each round with a new client that knows the right addresses, so that only the nodes are tested.
// Call updateAddresses after nodes have moved.
func startLoad(t *testing.T, c *testnode.Cluster) (l *load.Load, updateAddresses func()) {
	t.Helper()
	createTopic(t, c, topic)
	var dialer atomic.Pointer[func(context.Context, string, string) (net.Conn, error)]
	updateAddresses = func() { dialer.Store(new(c.Hosts.Dialer())) }
	updateAddresses()
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return (*dialer.Load())(ctx, network, address)
	}
	w := load.Writer{Plain: true, MayFail: true, Sync: true, Reconnect: true, Timeout: 2 * time.Second}
	if testnode.Timed() {
		w.Timeout = 300 * time.Millisecond
	}
	return load.Start(t, load.Config{
		Topic: topic, Partitions: partitions, Client: c.Client(t, kgo.Dialer(dial)).Opts(), Writers: []load.Writer{w},
		Interval: 200 * time.Millisecond, Patience: waitLimit, RetryReads: true,
	}), updateAddresses
}

func awaitFullISRs(t *testing.T, c *testnode.Cluster) {
	t.Helper()
	admin := kadm.NewClient(c.Client(t, kgo.Dialer(c.Hosts.Dialer()), kgo.MetadataMinAge(100*time.Millisecond)))
	testnode.Until(t, waitLimit, "full ISRs", func() error {
		topics, err := admin.ListTopics(t.Context(), topic)
		for p := range int32(partitions) {
			if isr := topics[topic].Partitions[p].ISR; err == nil && len(isr) != 3 {
				err = fmt.Errorf("partition %d has the ISR %v", p, isr)
			}
		}
		return err
	})
}
