package bench

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"weir/internal/common/config"
	"weir/test/harness/testnode"
)

// The links between sites.
const (
	siteRoundTrip = 80 * time.Millisecond
	siteRate      = 250e6 / 8
)

const (
	siteLossLimit = 3 * time.Second
	siteCutLimit  = 4 * time.Second
	// A fault lasts for shortestCut at least, so that the controller takes it for an outage and not for a wrong verdict.
	shortestCut, longestCut = 3 * time.Second, 20 * time.Second
	siteSteadyTime          = time.Second
)

// layout has the site of each node, from node 1 on.
type layout struct {
	name     string
	sites    []string
	roles    []testnode.Roles
	replicas int
	cluster  string // its id, unless it is testnode's
}

var (
	threeSites = layout{
		name: "Three sites", sites: []string{"a", "b", "c"}, replicas: 3,
		roles: []testnode.Roles{testnode.Both, testnode.Both, testnode.Both},
	}
	twoAndAHalf = layout{
		name: "Two sites and a controller", sites: []string{"a", "b", "a", "b", "c"}, replicas: 4,
		roles: []testnode.Roles{testnode.Both, testnode.Both, testnode.BrokerOnly, testnode.BrokerOnly, testnode.ControllerOnly},
	}
)

// stretched is a cluster over several sites, under a light load.
type stretched struct {
	trio
	layout
	brokers trio // the same without the nodes that are only controllers
	links   *testnode.Sites
	writers gapWriters
}

// startInSites starts a cluster whose nodes have their own hosts.
func (b *Bench) startInSites(t *testing.T, links *testnode.Sites, l layout, props map[string]string) trio {
	var members []testnode.Member
	for i, site := range l.sites {
		members = append(members, testnode.Member{Roles: l.roles[i], Props: map[string]string{"broker.rack": site}})
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Hosts: true, ClusterID: l.cluster, Props: b.properties(props)})
	for i, n := range c.Nodes {
		n.SetBinary(b.binary)
		links.Place(t, c.Hosts, n.ID, l.sites[i])
	}
	c.Start(t)
	return trio{c}
}

func (b *Bench) startStretched(t *testing.T, l layout) *stretched {
	c := &stretched{layout: l, links: testnode.NewSites(t, siteRoundTrip, siteRate)}
	c.trio = b.startInSites(t, c.links, l, map[string]string{config.KeyMinRacks: "2"})
	c.brokers = trio{&testnode.Cluster{Nodes: c.Nodes[:l.replicas]}}
	c.brokers.Ready(t)
	createTopic(t, c.brokers, gapTopic, int32(l.replicas), int16(l.replicas), "min.insync.replicas=2")
	c.writers = startGapWriters(t, c.brokers)
	c.awaitHealthy(t)
	return c
}

// awaitHealthy waits until all voters follow the metadata log, every broker leads one partition, all replicas are in sync, and
// writes have been steady for a while.
func (c *stretched) awaitHealthy(t *testing.T) {
	before := c.WaitLeader(t, patience, -1).HighWatermark
	pollEvery(t, 100*time.Millisecond, patience, "all voters", func() error {
		q, err := c.Quorum()
		if err == nil && slices.Min(slices.Collect(maps.Values(q.Voters))) <= before {
			err = fmt.Errorf("their logs end at %v", q.Voters)
		}
		return err
	})
	since := time.Now()
	pollEvery(t, 100*time.Millisecond, patience, "a healthy cluster", func() error {
		if err := c.checkReplicas(); err != nil {
			since = time.Now()
			return err
		}
		if time.Since(since) < siteSteadyTime || !c.writers.steadyFor(siteSteadyTime) {
			return errors.New("writes are not steady")
		}
		return nil
	})
}

// checkReplicas asks every broker, because one that was cut off still describes the healthy cluster that it last saw.
func (c *stretched) checkReplicas() error {
	for _, n := range c.brokers.Nodes {
		topics, err := trio{&testnode.Cluster{Nodes: []*testnode.Node{n}}}.topics([]string{gapTopic})
		switch {
		case err != nil:
			return err
		case slices.Min(topics[0].isr) < c.replicas:
			return fmt.Errorf("ISR sizes %v at node %d", topics[0].isr, n.ID)
		case slices.Contains(topics[0].preferred, false):
			return errors.Join(errors.New("leaders are not the preferred ones"), c.brokers.electPreferred())
		}
	}
	return nil
}

// cut cuts a site off from the given others, or from all, until writes are steady again. It returns their longest pause.
// The writers go on reaching both sides.
func (c *stretched) cut(t *testing.T, site string, others ...string) time.Duration {
	leader := c.WaitLeader(t, patience, -1).Leader
	start := time.Now()
	c.links.Cut(site, others...)
	sleepUntil(start.Add(shortestCut))
	for !c.writers.steadyFor(siteSteadyTime) && time.Since(start) < longestCut {
		sleepUntil(time.Now().Add(gapInterval))
	}
	during := c.writers.longestGap(start)
	c.links.Heal()
	c.awaitHealthy(t)
	gap := c.writers.longestGap(start) // the site's return counts too
	logf("%s: site %s cut from %v, controller in %s: pause %.2f s (%.2f s during the cut), healthy after %.0f s",
		c.layout.name, site, others, c.sites[leader-1], gap.Seconds(), during.Seconds(), time.Since(start).Seconds())
	return gap
}

// siteLoss runs both layouts at once: they mostly wait.
func siteLoss(b *Bench) {
	type pauses struct{ losses, cuts []time.Duration }
	layouts := []layout{threeSites, twoAndAHalf}
	measured := make([]pauses, len(layouts))
	var running sync.WaitGroup
	for i, l := range layouts {
		running.Go(func() {
			b.Run(l.name, func(t *testing.T) {
				c := b.startStretched(t, l)
				for round := range amount(b, 10, 1) {
					for _, site := range []string{"a", "b", "c"} {
						measured[i].losses = append(measured[i].losses, c.cut(t, site))
						if site == "b" && round%3 == 0 {
							measured[i].cuts = append(measured[i].cuts, c.cutLink(t))
						}
					}
				}
				c.writers.verify(t, c.brokers)
			})
		})
	}
	running.Wait()
	for i, l := range layouts {
		b.putPauses(l.name+": a site is lost", measured[i].losses, siteLossLimit)
		b.putPauses(l.name+": one link is cut", measured[i].cuts, siteCutLimit)
	}
}

// cutLink cuts two sites with brokers from each other. It avoids the active controller's if it can, since that would fence the other.
func (c *stretched) cutLink(t *testing.T) time.Duration {
	pair := []string{"a", "b"}
	if at := slices.Index(pair, c.sites[c.WaitLeader(t, patience, -1).Leader-1]); at >= 0 && slices.Contains(c.sites[:c.replicas], "c") {
		pair[at] = "c"
	}
	return c.cut(t, pair[0], pair[1])
}

// putPauses records every pause, and checks the longest.
func (b *Bench) putPauses(name string, pauses []time.Duration, limit time.Duration) {
	for _, d := range pauses {
		b.put(figure{Name: name, Unit: "s"}, d.Seconds())
	}
	if len(pauses) > 0 { // otherwise the layout's test has failed
		testnode.CheckDuration(b.groupTest, name, slices.Max(pauses), limit)
	}
}
