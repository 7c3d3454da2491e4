package slowness

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	mebibyte     = 1 << 20
	fullRate     = 200 * mebibyte // what an ordinary machine writes in a second
	lightRate    = 100 << 10
	appendCost   = 8 << 10 // an append takes as long as so many bytes
	readsPerByte = 3       // serving a byte is this much cheaper than writing it
)

// machine is a broker in the model.
type machine struct {
	Sample
	site     int
	capacity float64 // bytes a second
	diskMs   float64

	// A scenario sets these for each second. They are bytes that the clients or the broker would like to move.
	produced, consumed, backlog float64
	faultMs                     float64

	hiccup   int // seconds left
	observer Observer
	local    LocalWindows
}

// model is a cluster of machines with limited capacities. Clients have a limited amount in flight, so all of them slow
// down for the busiest machine, and that amount queues there.
type model struct {
	dice      *rand.Rand
	machines  []*machine
	siteMs    float64 // the round trip between sites
	batchSize float64
	hot       []int // the replicas of a partition that gets hotRate, or nil
	hotRate   float64
}

// newModel has machines of one kind, which still differ a little.
func newModel(seed uint64) *model {
	m := &model{dice: rand.New(rand.NewPCG(seed, 0))}
	m.batchSize = m.draw(2<<10, 512<<10)
	diskMs := m.draw(0.3, 3)
	for i := range 3 + m.dice.IntN(4) {
		n := &machine{capacity: fullRate * m.draw(0.85, 1.15), diskMs: diskMs * m.draw(0.8, 1.2)}
		n.Broker = int32(i)
		m.machines = append(m.machines, n)
	}
	return m
}

// draw gives each order of magnitude the same chance.
func (m *model) draw(low, high float64) float64 { return low * math.Pow(high/low, m.dice.Float64()) }

func (m *model) drawNoise(spread float64) float64 { return math.Exp(spread * m.dice.NormFloat64()) }

// offer makes the producers send so much to each leader, and the consumers read it once.
func (m *model) offer(rate float64) {
	for _, n := range m.machines {
		n.produced, n.consumed = rate, rate
	}
}

// findEvenLimit returns about the rate for each leader that keeps ordinary machines fully busy.
func (m *model) findEvenLimit() float64 { return fullRate / (4 + 2*appendCost/m.batchSize) }

// findFlow returns the bytes that a follower would copy from a leader, without its backlog.
func (m *model) findFlow(leader, follower int) float64 {
	flow := m.machines[leader].produced * 2 / float64(len(m.machines)-1)
	if len(m.hot) > 0 && m.hot[0] == leader && slices.Contains(m.hot, follower) {
		flow += m.hotRate
	}
	return flow
}

// findDemand returns the work that a machine would do if it were fast enough.
func (m *model) findDemand(i int) (written, served, appends float64) {
	n, peers := m.machines[i], float64(len(m.machines)-1)
	written, served = n.produced+n.backlog, n.consumed
	if len(m.hot) > 0 && m.hot[0] == i {
		written += m.hotRate
	}
	for j, other := range m.machines {
		if j != i {
			written += m.findFlow(j, i)
			served += m.findFlow(i, j) + other.backlog/peers
			appends += m.findFlow(i, j) / m.batchSize
		}
	}
	return written, served, appends
}

// findDelays returns how long each machine takes to confirm an append, and which share of the demand is met.
func (m *model) findDelays() (delaysMs []float64, share float64) {
	var loads []float64
	for i, n := range m.machines {
		written, served, appends := m.findDemand(i)
		loads = append(loads, (written+served/readsPerByte+appends*appendCost)/n.capacity*m.drawNoise(0.05))
	}
	share = min(1, 1/slices.Max(loads))
	for i, n := range m.machines {
		use := loads[i] * share
		delayMs := n.diskMs / (1 - min(use, 0.9))
		if use > 0.999 {
			delayMs += 1000 * 32 * mebibyte / n.capacity
		}
		n.hiccup = max(n.hiccup-1, 0)
		if n.hiccup == 0 && m.dice.IntN(1000) == 0 {
			n.hiccup = 30 // no other follows it soon
		}
		if n.hiccup > 27 {
			delayMs += 1000
		}
		delaysMs = append(delaysMs, (delayMs+n.faultMs)*m.drawNoise(0.3))
	}
	return delaysMs, share
}

// step lets a second pass, and returns what the controller then knows.
func (m *model) step() map[int32]Summary {
	delaysMs, share := m.findDelays()
	summaries := map[int32]Summary{}
	for i, leader := range m.machines {
		var samples []Sample
		for j, follower := range m.machines {
			if j == i {
				continue
			}
			roundTripMs := 0.2
			if follower.site != leader.site {
				roundTripMs = m.siteMs
			}
			s := follower.Sample
			s.IsNear = s.Rack != "" && s.Rack == leader.Rack
			s.RoundTrip = time.Duration(roundTripMs * 1e6)
			s.Wait, s.HasWait = time.Duration((delaysMs[j]+roundTripMs*m.draw(1, 3))*1e6), true
			s.Bytes = int64(share * (m.findFlow(i, j) + follower.backlog/float64(len(m.machines)-1)))
			samples = append(samples, s)
		}
		written, served, appends := m.findDemand(i)
		own := Window{Written: int64(share * written), Served: int64(share * served), Appends: int64(share * appends)}
		report := Report{Peers: leader.observer.Step(samples), LocalStats: leader.local.Step(own)}
		summaries[leader.Broker] = report.Summarize()
	}
	return summaries
}

func (n *machine) restart() {
	n.Epoch++
	n.observer, n.local = Observer{}, LocalWindows{}
}
