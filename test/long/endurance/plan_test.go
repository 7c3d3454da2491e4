package endurance

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"
)

// kind names a fault.
type kind string

const (
	killBroker      kind = "broker killed"
	stopBroker      kind = "broker restarted"
	pauseBroker     kind = "broker paused"
	isolateBroker   kind = "broker cut off"
	failDisk        kind = "disk failed"
	fillDisk        kind = "disk full"
	hangDisk        kind = "disk hung"
	slowDisk        kind = "disk slow"
	wipeBroker      kind = "broker wiped"
	flipBit         kind = "bit flipped"
	killActive      kind = "active controller killed"
	killMajority    kind = "two controllers killed"
	stopController  kind = "controller restarted"
	pauseController kind = "controller paused"
	isolateActive   kind = "active controller cut off"
	cutLink         kind = "link cut"
	loseStore       kind = "store unavailable"
	killOther       kind = "other cluster killed"
	reassign        kind = "replicas moved"
	elect           kind = "leaders elected"
)

var (
	survivableKinds = []kind{pauseBroker, isolateBroker, fillDisk, hangDisk, slowDisk}
	fatalKinds      = []kind{killBroker, killBroker, stopBroker, failDisk}
	controllerKinds = []kind{killActive, killMajority, stopController, pauseController, isolateActive}
)

// fault is one step of a lane.
type fault struct {
	kind         kind
	node, peer   int32
	delay, lasts time.Duration // the delay counts from the end of the lane's previous fault
	seed         uint64        // for choices that depend on the cluster's state
}

// lane is a list of faults that follow each other. The lanes of a round run at the same time.
type lane []fault

const faultsPerLane = 3

// planRound chooses the faults of a round. It keeps within what docs/operate/failures.md promises to survive without loss: a round
// begins with full ISRs, and destroys data on only one broker. Two lanes have brokers of their own, and one has the controllers.
func planRound(seed uint64, round int) []lane {
	r := rand.New(rand.NewPCG(seed, uint64(round)))
	var ids []int32
	for _, i := range r.Perm(brokers) {
		ids = append(ids, int32(i+1))
	}
	var all []int32
	for id := range int32(brokers + controllers) {
		all = append(all, id+1)
	}
	brokerKinds := slices.Concat(survivableKinds, fatalKinds)
	lanes := []lane{
		planLane(r, brokerKinds, ids[:2]), planLane(r, brokerKinds, ids[2:]), planLane(r, controllerKinds, all[brokers:]),
		planLane(r, []kind{cutLink}, all), planLane(r, []kind{loseStore, killOther}, all), planLane(r, []kind{reassign, elect}, all),
	}
	switch f := &lanes[0][r.IntN(faultsPerLane)]; {
	case (seed+uint64(round))%2 == 1:
		f.kind = flipBit
	case f.node == survivor:
		f.kind, f.node = wipeBroker, f.peer
	default:
		f.kind = wipeBroker
	}
	return lanes
}

func planLane(r *rand.Rand, kinds []kind, nodes []int32) (l lane) {
	between := func(least, most time.Duration) time.Duration {
		return (least + time.Duration(r.Int64N(int64(most-least)))).Round(time.Millisecond)
	}
	order := r.Perm(len(kinds))
	for i := range faultsPerLane {
		targets := r.Perm(len(nodes))
		f := fault{
			kind: kinds[order[i%len(order)]], node: nodes[targets[0]], peer: nodes[targets[1]],
			delay: between(0, 7*time.Second), lasts: between(0, 7*time.Second), seed: r.Uint64(),
		}
		if r.IntN(40) == 0 { // outlasts sessions and transactions
			f.lasts = between(10*time.Second, 35*time.Second)
		}
		if f.node == survivor && slices.Contains(fatalKinds, f.kind) {
			f.node, f.peer = f.peer, f.node
		}
		l = append(l, f)
	}
	return l
}

func TestPlanKeepsWithinThePromises(t *testing.T) {
	seen := map[kind]bool{}
	for round := range 1000 {
		lanes := planRound(7, round)
		if !reflect.DeepEqual(lanes, planRound(7, round)) || reflect.DeepEqual(lanes, planRound(8, round)) {
			t.Fatalf("round %d does not follow from its seed", round)
		}
		destructive, owner := 0, map[int32]int{}
		for i, l := range lanes {
			for _, f := range l {
				seen[f.kind] = true
				if f.kind == wipeBroker || f.kind == flipBit {
					destructive++
				}
				if f.node == survivor && (f.kind == wipeBroker || slices.Contains(fatalKinds, f.kind)) {
					t.Fatalf("round %d restarts the survivor: %+v", round, f)
				}
				if other, taken := owner[f.node]; i < 3 && taken && other != i {
					t.Fatalf("round %d has node %d in the lanes %d and %d", round, f.node, other, i)
				} else if i < 3 {
					owner[f.node] = i
				}
			}
		}
		if destructive != 1 {
			t.Fatalf("round %d destroys data %d times", round, destructive)
		}
	}
	for k := range injectors {
		if !seen[k] {
			t.Errorf("%s is never chosen", k)
		}
	}
}
