package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/rng"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
)

// layout has the site of each node, from node 1 on. It is empty in a run without sites.
type layout string

const (
	threeSites layout = "abc"
	// The third voter of twoAndAHalf stands for a controller alone: its broker has no rack, and so gets no replica.
	twoAndAHalf layout = "ab-ab"
)

// noRack marks a node without a site in a layout.
const noRack = '-'

// strictness is how a run uses weir.min.insync.racks.strict.
type strictness string

const (
	neverStrict  strictness = ""
	alwaysStrict strictness = "always"
	// An operator switches it on and off among the faults.
	sometimesStrict strictness = "sometimes"
)

// A seed that leaves this remainder is a run with sites.
const sitesEvery, sitesRemainder = 16, 9

// drawSites stretches a cluster run over sites, with weir.min.insync.racks=2.
func drawSites(d *rng.Source) Settings {
	s := drawCluster(d)
	s.Sites = oneOf(d, threeSites, twoAndAHalf, twoAndAHalf)
	s.Nodes, s.Balance, s.Ending, s.Standing = len(s.Sites), false, "", false
	s.Strict = oneOf(d, neverStrict, neverStrict, alwaysStrict, sometimesStrict)
	if s.Detection == detectDrains {
		s.Strict = oneOf(d, neverStrict, alwaysStrict)
	} else if s.Detection.scripted() {
		s.Detection, s.Strict = detectSites, neverStrict
	} else if d.IntN(2) == 0 {
		s.Detection = detectEagerly
	}
	return s
}

func (s Settings) siteProperties() string {
	if s.Sites == "" {
		return ""
	}
	return fmt.Sprintf("%s=2\n%s=%t\n", config.KeyMinRacks, config.KeyMinRacksStrict, s.Strict == alwaysStrict)
}

// replicas returns the replication factor of the topics.
func (s Settings) replicas() int16 {
	if s.Sites == twoAndAHalf {
		return 4
	}
	return int16(min(s.Nodes, 3))
}

func (n *node) site() byte { return n.w.set.Sites[n.id-1] }

func (w *World) nodesIn(site byte) []*node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n.site() != site })
}

// spans counts the sites of some brokers.
func (w *World) spans(brokers []int32) int {
	sites := map[byte]bool{}
	for _, id := range brokers {
		sites[w.node(id).site()] = true
	}
	delete(sites, noRack)
	return len(sites)
}

// routes lists both directions between two sites, for the given kinds of lane or else for all. Site 0 stands for all others.
func (w *World) routes(site, other byte, kinds ...string) (routes []route) {
	if len(kinds) == 0 {
		kinds = []string{""}
	}
	for _, n := range w.nodesIn(site) {
		for _, o := range w.nodes {
			for _, kind := range kinds {
				if o.site() != site && (other == 0 || o.site() == other) {
					routes = append(routes, route{n.id, o.id, kind}, route{o.id, n.id, kind})
				}
			}
		}
	}
	return routes
}

// siteFault sometimes takes the place of a fault of one node, and reports whether it did.
func (w *World) siteFault() bool {
	if w.set.Sites == "" || w.random().IntN(3) > 0 {
		return false
	}
	site, other, d := w.anyNode().site(), w.anyNode().site(), w.between(50, 900)
	var routes []route
	switch w.random().IntN(6) {
	case 0:
		routes = w.routes(site, 0)
	case 1:
		routes = w.routes(site, other)
	case 2:
		routes = w.routes(site, other, copyKind, keepaliveKind)
	case 3:
		for _, n := range w.nodesIn(site) {
			w.crash(n, w.mayLosePower(n))
		}
	default:
		if w.set.Strict != sometimesStrict {
			return false
		}
		w.setStrict(w.random().IntN(3) > 0)
	}
	for _, r := range routes {
		w.block(r, d)
	}
	w.count.SiteFaults++
	return true
}

// setStrict sends the operator's request once. It may be lost, or arrive late.
func (w *World) setStrict(strict bool) {
	n := w.newest()
	if n == nil || n.q.Leader().ID <= 0 {
		return
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version = req.MaxVersion()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config.KeyMinRacksStrict, Value: new(fmt.Sprint(strict))}},
	}}
	w.logger.Info("- operator", "strict", strict)
	w.ask(laneKey{-2, n.q.Leader().ID, "admin"}, func(dst *node, reply func(any)) { dst.serveController(req, reply) }, func(any, error) {})
}

func (w *World) strict() bool { return racks.Of(w.check.meta.image).Strict }

// checkSitesHold requires that a batch which is committed now has reached two sites. By default one is enough while the
// leader's ISR spans no more, which checkProposal keeps from being the leader's doing.
func (c *checker) checkSitesHold(n *node, t *truth, e entry) {
	w := c.w
	r, err := n.replicas.Replica(t.id.Topic, t.id.Partition)
	if w.set.Sites == "" || err != nil || !r.Status().Leading || t.unclean >= 0 {
		return
	}
	holders := []int32{n.id}
	for i, end := range t.reached {
		if end > e.last {
			holders = append(holders, int32(i+1))
		}
	}
	switch {
	case w.spans(holders) >= 2:
	case w.set.Strict == alwaysStrict || w.spans(r.ISR()) >= 2 && e.epoch == r.Status().LeaderEpoch:
		w.fail("node %d: %s has committed %s with the ISR %v, which only %v have ever held", n.id, t.name, e, r.ISR(), holders)
	default:
		w.count.OneSite++
	}
}

// checkProposal requires that no leader asks to leave an ISR with one site.
func (w *World) checkProposal(n *node, req *kmsg.AlterPartitionRequest) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			r, err := n.replicas.Replica(t.TopicID, p.Partition)
			if w.set.Sites == "" || err != nil || r.Status().PartitionEpoch != p.PartitionEpoch {
				continue
			}
			var next []int32
			for _, m := range p.NewEpochISR {
				next = append(next, m.BrokerID)
			}
			if w.spans(next) < min(2, w.spans(r.ISR())) {
				w.fail("node %d proposes the ISR %v for %s instead of %v", n.id, next, r, r.ISR())
			}
		}
	}
}

// readyForTopics reports whether the replicas can be placed as the run expects.
func (w *World) readyForTopics(img *image.Image) bool {
	return w.set.Sites == "" || activeBrokers(img) == len(w.nodes) && racks.Of(img).On()
}

// cutOff drops everything on the routes until heal.
func (w *World) cutOff(routes []route) {
	w.logger.Info("- blocked until healed", "routes", routes)
	for _, r := range routes {
		w.severed[r] = true
	}
}

// slowSites gives the links between sites a round trip of 80 ms.
func (w *World) slowSites() {
	for _, n := range w.nodes {
		for _, r := range w.routes(n.site(), 0) {
			w.slow[r] = 40 * time.Millisecond
		}
	}
}
