package property

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
	"weir/test/harness/modelcluster"
	"weir/test/harness/testseed"
)

const (
	usualSeeds    = 6
	eventsPerSeed = 40
	// patienceSeconds is more than copying all data at the lowest throttle takes.
	patienceSeconds = 1800
	megabyte        = 1_000_000
	minISRKey       = "min.insync.replicas"
)

// world is the run of one seed. Its commands, and what they share, are guarded by the cluster's Do.
type world struct {
	*modelcluster.Cluster
	dice     *rng.Source
	brokers  []int32
	topics   []string
	commands []*command

	needsWait bool           // a command has left its throttles to weir move wait
	cordoned  map[int32]bool // the cordons that are the operator's to lift
	started   map[string]int // requests for moves by origin, over all seeds
}

func TestMovesOfEveryOrigin(t *testing.T) {
	started, usualRuns := map[string]int{}, 0
	for _, seed := range testseed.List(t, testseed.Scale(3, usualSeeds)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if seed <= usualSeeds {
				usualRuns++
			}
			runSeed(t, seed, started)
		})
	}
	t.Logf("requests for moves, by origin: %v", started)
	for _, origin := range []string{byMove, byDiskMove, byRebalance, byDecommission, bySetReplicas, byBalancer} {
		if started[origin] == 0 && usualRuns == usualSeeds {
			t.Errorf("no seed has a move by %s", origin)
		}
	}
}

// runSeed has, in turn, a controller that balances, one that only removes throttles, and one that does neither.
func runSeed(t *testing.T, seed uint64, started map[string]int) {
	w := &world{dice: rng.New(seed), cordoned: map[int32]bool{}, started: started}
	for id := range int32(4 + w.dice.IntN(2)) {
		w.brokers = append(w.brokers, id+1)
	}
	layouts := w.drawTopics()
	o := modelcluster.Options{Disks: w.drawDisks(layouts), LeavesThrottles: seed%3 == 2}
	modelcluster.Run(t, o, func(c *modelcluster.Cluster) {
		w.Cluster = c
		defer w.stop()
		w.Do(func(s *modelcluster.State) {
			for _, name := range w.topics {
				s.CreateTopic(name, layouts[name]...)
			}
			if seed%3 == 0 {
				s.EnableBalancing()
			}
			s.Admit = w.admit
		})
		for range eventsPerSeed {
			w.causeEvent()
			w.pass(1 + w.dice.IntN(12))
		}
		w.settle()
		w.Do(w.check)
	})
}

func pick[T any](dice *rng.Source, from []T) T { return from[dice.IntN(len(from))] }

func (w *world) drawSome(from []int32, count int) []int32 {
	from = slices.Clone(from)
	w.dice.Shuffle(len(from), func(i, j int) { from[i], from[j] = from[j], from[i] })
	return from[:count]
}

// drawTopics leaves all but three brokers empty, so that there is something to balance.
func (w *world) drawTopics() map[string][]modelcluster.Layout {
	layouts := map[string][]modelcluster.Layout{}
	for i, factor := range []int{1, 2, 2, 1 + w.dice.IntN(3)} {
		name := fmt.Sprint("t", i)
		w.topics = append(w.topics, name)
		for range 3 + w.dice.IntN(4) {
			p := modelcluster.Layout{
				Replicas: w.drawSome(w.brokers[:3], factor), Bytes: megabyte + w.dice.Int64N(40*megabyte),
			}
			layouts[name] = append(layouts[name], p)
		}
	}
	return layouts
}

// drawDisks gives each broker a disk that few replicas would fill, and one with some space beside its present replicas.
func (w *world) drawDisks(layouts map[string][]modelcluster.Layout) (disks [][]int64) {
	for range w.brokers {
		disks = append(disks, []int64{(5 + w.dice.Int64N(60)) * megabyte, (65 + w.dice.Int64N(300)) * megabyte})
	}
	for _, p := range slices.Concat(slices.Collect(maps.Values(layouts))...) {
		for _, id := range p.Replicas {
			disks[id-1][1] += p.Bytes
		}
	}
	return disks
}

func (w *world) causeEvent() {
	commands := []func(){
		w.moveToBroker, w.moveToBroker, w.moveToBroker, w.moveToDisk, w.moveToDisk, w.setReplicas,
		w.rebalance, w.decommission, w.cancelMove, w.cancelRun,
	}
	changes := []func(*modelcluster.State){
		w.killCommand, w.interruptCommand, w.toggleBroker, w.toggleBroker, w.deleteOrAddTopic, w.changeMinISR,
		w.reassignBehindTheirBacks, w.failOver, w.liftCordons,
	}
	if n := w.dice.IntN(len(commands) + len(changes)); n < len(commands) {
		commands[n]()
	} else {
		w.Do(changes[n-len(commands)])
	}
}

// toggleBroker keeps at most one broker down.
func (w *world) toggleBroker(s *modelcluster.State) {
	id := pick(w.dice, w.brokers)
	if down := slices.IndexFunc(w.brokers, s.IsDown); down >= 0 {
		s.Logf("broker %d returns", w.brokers[down])
		s.Start(w.brokers[down])
		return
	}
	s.Logf("broker %d dies", id)
	s.Kill(id)
}

// deleteOrAddTopic adds empty topics, under the names of deleted ones. No review can keep space for those with records.
func (w *world) deleteOrAddTopic(s *modelcluster.State) {
	name := pick(w.dice, w.topics[2:])
	if _, exists := s.Image.Topic(name); exists {
		s.Logf("topic %s is deleted", name)
		s.DeleteTopic(name)
		if w.dice.IntN(2) == 0 {
			return
		}
	}
	layouts := make([]modelcluster.Layout, 1+w.dice.IntN(5))
	for i := range layouts {
		layouts[i].Replicas = w.drawSome(w.brokers, 2)
	}
	isCreated := s.CreateTopic(name, layouts...)
	s.Logf("topic %s is created on %v: %t", name, layouts, isCreated)
}

func (w *world) changeMinISR(s *modelcluster.State) {
	name, least := pick(w.dice, w.topics[:2]), fmt.Sprint(1+w.dice.IntN(3))
	s.Logf("topic %s gets %s=%s", name, minISRKey, least)
	s.SetConfig(image.Resource{Type: image.ResourceTopic, Name: name}, minISRKey, least)
}

// reassignBehindTheirBacks cancels or redirects a move, or starts one. It adds only empty replicas, because it has no
// review.
func (w *world) reassignBehindTheirBacks(s *modelcluster.State) {
	all := s.Partitions()
	p := pick(w.dice, all)
	if i := slices.IndexFunc(all, balance.Partition.Reassigning); i >= 0 {
		p = all[i]
	}
	to := w.drawSome(p.Replicas, len(p.Target()))
	switch {
	case p.Reassigning() && w.dice.IntN(2) == 0:
		to = nil
	case p.Bytes == 0:
		to = w.drawSome(w.brokers, len(to))
	}
	s.Logf("another tool reassigns %s to %v", p.ID, to)
	s.Reassign(p.ID, to)
}

func (w *world) failOver(s *modelcluster.State) {
	s.Logf("the controller fails over")
	s.FailOver()
}

// liftCordons does what the commands have told the operator to do.
func (w *world) liftCordons(s *modelcluster.State) {
	for _, id := range w.brokers {
		if w.cordoned[id] && !s.IsDown(id) && !slices.Contains(w.readRunRecord(s).Leaving, id) {
			s.Logf("the operator lifts the cordon of broker %d", id)
			s.SetConfig(image.Resource{Type: image.ResourceBroker, Name: fmt.Sprint(id)}, "cordoned.log.dirs", "")
			delete(w.cordoned, id)
		}
	}
}

func (w *world) readRunRecord(s *modelcluster.State) balance.RunRecord {
	j, err := balance.ReadRunRecord(s.Image.Configs(image.ResourceBroker, ""))
	if err != nil {
		w.Error(err)
	}
	return j
}

// settle starts all brokers, and does only what the manual asks for after a command was killed.
func (w *world) settle() {
	w.Do(func(s *modelcluster.State) {
		s.Logf("the faults end")
		if slices.ContainsFunc(w.brokers, s.IsDown) {
			w.toggleBroker(s)
		}
		for _, c := range w.commands {
			c.writesLeft = -1
		}
	})
	w.awaitCommands()
	for _, resumes := range []bool{w.dice.IntN(2) == 0, false} { // a run that cannot be resumed is cancelled
		var j balance.RunRecord
		var wasKilled bool
		w.Do(func(s *modelcluster.State) {
			j = w.readRunRecord(s)
			wasKilled = slices.ContainsFunc(w.commands, (*command).mayLeaveRun)
		})
		switch {
		case j.Empty() || j.OwnedBy(balance.Controller) || !wasKilled:
		case resumes:
			w.startRun(j.Leaving, immortal)
		default:
			w.cancelRunWith(immortal)
		}
		w.awaitCommands()
	}
	w.Do(w.liftCordons)
	if w.needsWait {
		w.waitForMoves()
		w.awaitCommands()
	}
	quietSeconds := 0
	w.await("the moves end", func(s *modelcluster.State) bool {
		quietSeconds++
		isResting := len(balance.ReadStalls(s.Image.Configs(image.ResourceBroker, ""))) > 0
		if len(s.ListMoves()) > 0 || w.readRunRecord(s).OwnedBy(balance.Controller) || isResting {
			quietSeconds = 0
		}
		return quietSeconds > 9*modelcluster.SettleSeconds
	})
}

func (w *world) await(what string, isDone func(*modelcluster.State) bool) {
	for range patienceSeconds {
		var done bool
		w.Do(func(s *modelcluster.State) { done = isDone(s) })
		if done {
			return
		}
		w.pass(1)
	}
	w.Fatalf("waited in vain until %s", what)
}

func (w *world) check(s *modelcluster.State) {
	w.started[byBalancer] += len(s.Balanced)
	for _, fault := range s.Faults {
		w.Error(fault)
	}
	resources := []image.Resource{{Type: image.ResourceBroker}}
	for _, id := range w.brokers {
		resources = append(resources, image.Resource{Type: image.ResourceBroker, Name: fmt.Sprint(id)})
	}
	for _, name := range w.topics {
		resources = append(resources, image.Resource{Type: image.ResourceTopic, Name: name})
	}
	for _, r := range resources {
		for key, value := range s.Image.Configs(r.Type, r.Name) {
			if key != minISRKey {
				w.Errorf("%s=%s remains on %+v", key, value, r)
			}
		}
	}
	for _, p := range s.Partitions() {
		if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
			w.Errorf("not all replicas are in sync: %+v", p)
		}
	}
}

// stop ends the commands that a failure has left, and prints its history.
func (w *world) stop() {
	w.Do(func(s *modelcluster.State) {
		if w.Failed() {
			w.Logf("still moving: %v\n%s", s.ListMoves(), strings.Join(s.Log, "\n"))
		}
		for _, c := range w.commands {
			c.isKilled = true
		}
	})
	w.awaitCommands()
}
