package slowness

import (
	"fmt"
	"hash/crc32"
	"math"
	"testing"
	"time"

	"weir/test/harness/testseed"
)

const hour = 3600 // seconds

// loads change the model's traffic at each second. All begin lightly, so that the leaders know short waits.
var loads = map[string]func(m *model, second int){
	"light load": func(*model, int) {},
	"even overload": func(m *model, second int) {
		m.offer(3 * m.findEvenLimit())
	},
	"daily peaks": func(m *model, second int) {
		m.offer(lightRate + 0.7*m.findEvenLimit()*(1-math.Cos(float64(second)/200)))
	},
	"bursts": func(m *model, second int) {
		if second%30 == 0 {
			m.offer(m.draw(lightRate, 100*m.findEvenLimit()))
		}
	},
	"backfill": func(m *model, second int) {
		m.offer(lightRate)
		switch second / 300 % 3 {
		case 0:
			m.offer(2 * m.findEvenLimit())
		case 1:
			m.machines[second/900%len(m.machines)].consumed = 10 * fullRate
		}
	},
	"catch-up": func(m *model, second int) {
		m.offer(m.findEvenLimit() / 10)
		n := m.machines[second/300%len(m.machines)]
		switch second % 300 {
		case 0:
			n.restart()
			n.backlog = 2 * fullRate
		case 200:
			n.backlog = 0
		}
	},
	"hot partition": func(m *model, second int) {
		if second%300 == 0 {
			m.hot, m.hotRate = m.dice.Perm(len(m.machines))[:3], m.draw(0.2, 3)*fullRate
		}
	},
}

// fleets change the model's machines before they start.
var fleets = map[string]func(m *model){
	"equal machines": func(*model) {},
	"a small machine": func(m *model) {
		m.machines[0].capacity *= m.draw(0.15, 0.7)
	},
	"a rotating disk": func(m *model) {
		m.machines[0].diskMs = m.draw(8, 60)
		m.machines[0].capacity *= m.draw(0.3, 1)
	},
	"distant racks": func(m *model) {
		m.siteMs = m.draw(10, 150)
		hasNames := m.dice.IntN(2) == 0
		for i, n := range m.machines {
			n.site = min(i, 1+i%2)
			if hasNames {
				n.Rack = fmt.Sprint(n.site)
			}
		}
	},
}

func listSick(summaries map[int32]Summary) (ids []int32) {
	for _, v := range FindSlow(summaries) {
		if v.IsSick(summaries) {
			ids = append(ids, v.Broker)
		}
	}
	return ids
}

// runHealthy returns for how many seconds some broker was slow. None may be sick.
func (m *model) runHealthy(t *testing.T, seconds int, load func(*model, int)) (slowSeconds int) {
	t.Helper()
	for second := range seconds {
		load(m, second)
		summaries := m.step()
		if sick := listSick(summaries); len(sick) > 0 {
			t.Fatalf("after %d s, brokers %v are sick: %+v", second, sick, summaries)
		}
		slowSeconds += min(len(FindSlow(summaries)), 1)
	}
	return slowSeconds
}

func offerSteadily(rate float64) func(*model, int) { return func(m *model, _ int) { m.offer(rate) } }

func TestNoHealthyBrokerIsSickForAnHour(t *testing.T) {
	runs, runsWithSlow := 0, 0
	for _, seed := range testseed.List(t, 1) {
		for fleet, equip := range fleets {
			for name, load := range loads {
				t.Run(fmt.Sprintf("%s/%s/%d", fleet, name, seed), func(t *testing.T) {
					m := newModel(seed<<32 | uint64(crc32.ChecksumIEEE([]byte(fleet+name))))
					equip(m)
					slowSeconds := m.runHealthy(t, 60, offerSteadily(lightRate))
					slowSeconds += m.runHealthy(t, hour, load)
					slowSeconds += m.runHealthy(t, 60, offerSteadily(lightRate))
					runs++
					runsWithSlow += min(slowSeconds, 1)
				})
			}
		}
	}
	t.Logf("a broker was slow in %d of %d runs", runsWithSlow, runs)
	if runs >= len(fleets)*len(loads) && runsWithSlow == 0 {
		t.Error("the model is too gentle to test anything")
	}
}

func TestBrokerThatBecomesSlowIsSickWithinTenSeconds(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *model){
		"light load": func(t *testing.T, m *model) { m.runHealthy(t, 10, offerSteadily(lightRate)) },
		"heavy load after a higher one": func(t *testing.T, m *model) {
			m.runHealthy(t, 20, offerSteadily(0.6*m.findEvenLimit()))
			m.runHealthy(t, 60, offerSteadily(0.2*m.findEvenLimit()))
		},
	} {
		for _, seed := range testseed.List(t, 50) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				m := newModel(seed)
				prepare(t, m)
				m.machines[0].faultMs = m.draw(100, 1000)
				for second := range 100 {
					summaries := m.step()
					if sick := listSick(summaries); len(sick) > 0 {
						t.Logf("brokers %v are sick after %d s", sick, second+1)
						if second >= 10 || sick[0] != 0 {
							t.Error("that is late, or wrong")
						}
						return
					}
				}
				t.Error("no broker is sick")
			})
		}
	}
}

// A fault that lowers the rate takes longer, because the rate before it counts for a while.
func TestBrokerThatLosesItsCapacityUnderHeavyLoadIsSick(t *testing.T) {
	for _, seed := range testseed.List(t, 50) {
		m := newModel(seed)
		m.runHealthy(t, 60, offerSteadily(m.findEvenLimit()/2))
		m.machines[0].capacity /= 10
		var sick []int32
		for second := 0; second < 20 && len(sick) == 0; second++ {
			sick = listSick(m.step())
		}
		if len(sick) != 1 || sick[0] != 0 {
			t.Errorf("seed %d: brokers %v are sick", seed, sick)
		}
	}
}

func TestDecline(t *testing.T) {
	const none = 0 // a window without writes
	type phase struct{ windows, waitMs int }
	for name, c := range map[string]struct {
		phases   []phase
		restarts bool // before the last phase
		want     bool
	}{
		"it has become slow":          {[]phase{{10, 2}, {5, 50}}, false, true},
		"it stays slow for an hour":   {[]phase{{10, 2}, {hour, 50}}, false, true},
		"it has restarted meanwhile":  {[]phase{{10, 2}, {5, 50}}, true, true},
		"its start was slow":          {[]phase{{1, 1000}, {9, 2}, {5, 50}}, false, true},
		"it has better moments":       {[]phase{{4, 6}, {5, 50}, {3, 23}, {3, 50}, {3, 23}, {6, 30}}, false, true},
		"it has always been slow":     {[]phase{{100, 50}}, false, false},
		"its first wait was short":    {[]phase{{1, 5}, {100, 50}}, false, false},
		"it is slow, and hiccups":     {[]phase{{100, 50}, {3, 2000}}, false, false},
		"it is as slow as before":     {[]phase{{100, 50}, {10, 500}, {5, 50}}, false, false},
		"the evidence has become old": {[]phase{{10, 2}, {5, 50}, {6, none}}, false, false},
	} {
		var o Observer
		var peers []Peer
		s := Sample{Broker: 2, RoundTrip: time.Millisecond}
		for i, p := range c.phases {
			if c.restarts && i == len(c.phases)-1 {
				s.Epoch++
			}
			s.Wait, s.HasWait = time.Duration(p.waitMs)*time.Millisecond, p.waitMs != none
			for range p.windows {
				peers = o.Step([]Sample{s, {Broker: 3, Wait: time.Millisecond, HasWait: true}})
			}
		}
		if peers[0].Opinion != Slow || peers[0].HasDeclined != c.want {
			t.Errorf("%s: got %+v", name, peers[0])
		}
	}
}
