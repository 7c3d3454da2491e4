package bench

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

var (
	sourceSite      = layout{sites: []string{"a"}, roles: []testnode.Roles{testnode.Both}, cluster: "c291cmNlLW9mLW1pcnJvcg"}
	destinationSite = layout{sites: []string{"b", "b", "b"}, roles: threeSites.roles}
)

// backlogs are the shapes of what is copied over a long link.
var backlogs = []struct {
	name       string
	partitions int
}{{"one partition", 1}, {"12 partitions", 12}}

func (b *Bench) backlogBytes() int64 { return int64(amount(b, 20, 5) * siteRate) }

// fillAt creates a topic with all partitions on node 1, fills it, and returns the size of its logs.
func (b *Bench) fillAt(c trio, name string, partitions int) (tp topic, bytes int64) {
	admin := kadm.NewClient(c.Client(b.T, kgo.MetadataMinAge(askEvery)))
	tp = createTopic(b.T, c, name, int32(partitions), 1)
	b.assign(admin, tp, 1)
	pollEvery(b.T, askEvery, patience, "the leader of "+name, func() error {
		topics, err := c.topics([]string{name}) // node 1 may learn of the move later than the one that reported it
		if err != nil {
			return err
		}
		if tp = topics[0]; slices.ContainsFunc(tp.leaders, func(addr string) bool { return addr != c.Nodes[0].Addr }) {
			return fmt.Errorf("the leaders are %v", tp.leaders)
		}
		return c.lead([]string{name})
	})
	ps := newProducers(b.T, tp, defaultLoad, 1)
	defer ps.close()
	ps.run(b.T, b.backlogBytes())
	dirs, err := admin.DescribeBrokerLogDirs(b.Context(), 1, nil)
	b.check(err)
	dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
		if p.Topic == name {
			bytes += p.Size
		}
	})
	return tp, bytes
}

// assign moves all partitions of a topic to the given brokers, and waits until they are in sync there.
func (b *Bench) assign(admin *kadm.Client, tp topic, brokers ...int32) {
	var moves kadm.AlterPartitionAssignmentsReq
	for p := range tp.partitions {
		moves.Assign(tp.name, p, brokers)
	}
	res, err := admin.AlterPartitionAssignments(b.Context(), moves)
	b.check(err)
	b.check(res.Error())
	pollEvery(b.T, askEvery, clusterLimit, "the move of "+tp.name, func() error {
		m, err := admin.Metadata(b.Context(), tp.name)
		for _, p := range m.Topics[tp.name].Partitions {
			if !slices.Equal(p.Replicas, brokers) || len(p.ISR) < len(brokers) {
				return fmt.Errorf("partition %d has replicas %v and ISR %v", p.Partition, p.Replicas, p.ISR)
			}
		}
		return err
	})
}

const linkShare = "% of the link"

func (b *Bench) putLinkShare(name string, bytes int64, seconds float64) {
	b.put(figure{Name: name, Unit: linkShare, More: true}, 100*float64(bytes)/seconds/siteRate)
}

// longLinkFollowers also requires that the full link causes no verdict, election or change of an ISR.
func longLinkFollowers(b *Bench) {
	c := b.startStretched(b.T, threeSites)
	admin := kadm.NewClient(c.Client(b.T, kgo.MetadataMinAge(askEvery)))
	var pause time.Duration
	for i, shape := range backlogs {
		tp, bytes := b.fillAt(c.trio, fmt.Sprint("backlog", i), shape.partitions)
		c.awaitHealthy(b.T)
		start, before := time.Now(), c.stability(b)
		b.putLinkShare("Follower, "+shape.name, bytes, timed(func() { b.assign(admin, tp, 1, 2) }))
		if after := c.stability(b); after != before {
			b.Errorf("the full link has disturbed the cluster: %s before, %s after", before, after)
		}
		pause = max(pause, c.writers.longestGap(start))
		deleteTopic(b.T, c.trio, tp)
	}
	b.put(figure{Name: "Slowest write to another topic meanwhile", Unit: "s"}, pause.Seconds())
	seconds := timed(func() { b.check(c.Hosts.Stream(1, 2, b.backlogBytes())) })
	b.put(figure{Name: "For comparison, one plain TCP stream", Unit: linkShare, More: true}, 100*float64(b.backlogBytes())/seconds/siteRate)
	c.writers.verify(b.T, c.brokers)
}

// stability describes what only a failover, a verdict or a handover changes.
func (c *stretched) stability(b *Bench) string {
	warnings := 0
	for _, n := range c.Nodes {
		for _, line := range []string{"silent", "stopped fetching", "handing over", "fenced, epoch", "has lagged"} {
			warnings += strings.Count(n.LogText(b.T), line)
		}
	}
	return fmt.Sprintf("quorum epoch %d and %d lines about failures", c.WaitLeader(b.T, patience, -1).Epoch, warnings)
}

// mirrored is a source in one site, and a destination in another.
type mirrored struct {
	source, destination trio
	links               *testnode.Sites
}

func (b *Bench) startMirrored() mirrored {
	m := mirrored{links: testnode.NewSites(b.T, siteRoundTrip, siteRate)}
	m.source = b.startInSites(b.T, m.links, sourceSite, nil)
	m.destination = b.startInSites(b.T, m.links, destinationSite, map[string]string{"default.replication.factor": "3"})
	m.destination.Ready(b.T)
	return m
}

// command runs weir mirror for the link that has a topic's name.
func (m mirrored) command(b *Bench, name string, args ...string) {
	ctx, cancel := context.WithTimeout(b.Context(), patience)
	defer cancel()
	args = append([]string{"mirror", "--bootstrap-server", m.destination.Nodes[0].Addr, "--name", name}, args...)
	if out, err := exec.CommandContext(ctx, b.binary, args...).CombinedOutput(); err != nil {
		b.Fatalf("weir %v: %v\n%s", args, err, out)
	}
}

// copy mirrors a topic, and waits until the destination has all records.
func (m mirrored) copy(b *Bench, tp topic) {
	ends, err := tp.ends()
	b.check(err)
	m.command(b, tp.name, "--create", "--source-bootstrap-server", m.source.Nodes[0].Addr, "--topics", tp.name)
	pollEvery(b.T, askEvery, clusterLimit, "the copy of "+tp.name, func() error {
		topics, err := m.destination.topics([]string{tp.name})
		if err != nil {
			return err
		}
		copied, err := topics[0].ends()
		if err == nil && sum(copied) < sum(ends) {
			err = fmt.Errorf("%d of %d records", sum(copied), sum(ends))
		}
		return err
	})
}
