package addresses

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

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
	l := newLedger(t, c)
	l.awaitWrites(t)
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

	late, cancel := context.WithTimeout(t.Context(), dnsDelay)
	defer cancel()
	for pace := time.Tick(time.Second); late.Err() == nil; <-pace {
		l.write(late, t) // whatever is acknowledged meanwhile must last too
	}
	c.Hosts.UpdateDNS()
	right := time.Now()
	l.awaitWrites(t)
	testnode.CheckDuration(t, "writes resume after DNS is right", time.Since(right), resumeLimit)

	l.awaitFullISRs(t)
	l.check(t)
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
	l := newLedger(t, brokers)
	l.awaitWrites(t)
	for i, member := range members.Nodes {
		member.Kill(t)
		createTopic(t, brokers, "without-"+strconv.Itoa(i))
		l.awaitWrites(t)
		member.Start(t)
	}
	l.awaitFullISRs(t)
	l.check(t)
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

// ledger writes numbered records and remembers where each acknowledged one is.
type ledger struct {
	cluster *testnode.Cluster
	sent    int
	acked   map[position]string
}

type position struct {
	partition int32
	offset    int64
}

func newLedger(t *testing.T, c *testnode.Cluster) *ledger {
	t.Helper()
	createTopic(t, c, topic)
	return &ledger{cluster: c, acked: map[position]string{}}
}

// client returns a new client that knows the right addresses, so that only the nodes are tested.
func (l *ledger) client(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	return l.cluster.Client(t, append(opts, kgo.Dialer(l.cluster.Hosts.Dialer()))...)
}

// write tries for a moment to write one record to each partition.
func (l *ledger) write(ctx context.Context, t *testing.T) error {
	client := l.client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))
	limit := 2 * time.Second
	if testnode.Timed() {
		limit = 500 * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	context.AfterFunc(ctx, client.Close) // also ends requests that are under way
	var records []*kgo.Record
	for p := range int32(partitions) {
		l.sent++
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte(strconv.Itoa(l.sent))})
	}
	results := client.ProduceSync(ctx, records...)
	for _, r := range results {
		if r.Err != nil {
			continue
		}
		at := position{r.Record.Partition, r.Record.Offset}
		if earlier, taken := l.acked[at]; taken {
			t.Errorf("records %s and %s were both acknowledged at %+v", earlier, r.Record.Value, at)
		}
		l.acked[at] = string(r.Record.Value)
	}
	return results.FirstErr()
}

func (l *ledger) awaitWrites(t *testing.T) {
	t.Helper()
	testnode.Until(t, waitLimit, "a write to every partition", func() error { return l.write(t.Context(), t) })
}

func (l *ledger) awaitFullISRs(t *testing.T) {
	t.Helper()
	admin := kadm.NewClient(l.client(t, kgo.MetadataMinAge(100*time.Millisecond)))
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

// check reads every acknowledged record back.
func (l *ledger) check(t *testing.T) {
	t.Helper()
	client := l.client(t, kgo.ConsumeTopics(topic))
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	missing := maps.Clone(l.acked)
	for len(missing) > 0 && ctx.Err() == nil {
		for _, r := range client.PollFetches(ctx).Records() {
			if at := (position{r.Partition, r.Offset}); missing[at] == string(r.Value) {
				delete(missing, at)
			}
		}
	}
	if len(missing) > 0 {
		t.Errorf("%d of %d acknowledged records are lost: %v", len(missing), len(l.acked), missing)
	}
}
