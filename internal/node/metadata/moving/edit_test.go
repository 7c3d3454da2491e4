package moving

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"weir/internal/node/metadata/balance"
)

// world is a cluster's configs by resource, and its partitions.
type world struct {
	*testing.T
	View
	configs map[string]map[string]string
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, configs: map[string]map[string]string{"": {}, "t": {}, "1": {}}}
	w.View = View{
		Now: time.Unix(1e9, 0), Topics: func(topic string) map[string]string { return w.configs[topic] },
		Partitions: map[balance.ID]balance.Partition{}, Brokers: map[string]map[string]string{"1": w.configs["1"]},
	}
	return w
}

func (w *world) ledger() Ledger {
	l, err := Read(maps.Clone(w.configs[""]))
	if err != nil {
		w.Fatal(err)
	}
	return l
}

func (w *world) apply(edits []Edit) {
	for _, e := range edits {
		w.configs[e.Topic+e.Broker][e.Key] = e.Value
		if e.Value == "" {
			delete(w.configs[e.Topic+e.Broker], e.Key)
		}
	}
}

func (w *world) applyRun(edits []balance.Edit) {
	for _, e := range edits {
		w.apply([]Edit{{Edit: e}})
	}
}

func (w *world) tidy()          { w.apply(w.ledger().Release(w.View)) }
func (w *world) String() string { return fmt.Sprint(w.configs) }

func (w *world) expect(want string) {
	w.Helper()
	if w.String() != want {
		w.Fatalf("the configs are\n%s\nwant\n%s", w, want)
	}
}

func (w *world) expectRate(want string) {
	w.Helper()
	if l := w.ledger(); l.Default(Sending) != want || l.Default(Receiving) != want {
		w.Fatalf("want the rate %q in %s", want, w)
	}
}

func id(n int32) balance.ID { return balance.ID{Topic: "t", Partition: n} }

// begin records a move from broker 1 to broker 2.
func (w *world) begin(n int32, rate int64) {
	m := balance.Move{ID: id(n), From: []int32{1}, To: []int32{2}}
	w.place(n, 1)
	w.apply(w.ledger().Begin(Start{w.Now.Unix(), rate}, []balance.Move{m}, nil, w.Topics))
}

func (w *world) start(n int32, rate int64) {
	w.begin(n, rate)
	w.Partitions[id(n)] = balance.Partition{Replicas: []int32{2, 1}, Adding: []int32{2}, Removing: []int32{1}}
}

func (w *world) place(n, broker int32) {
	w.Partitions[id(n)] = balance.Partition{Replicas: []int32{broker}}
}

func (w *world) setRate(broker string, rate int64) (replaced string) {
	for _, limit := range []Limit{Sending, Receiving} {
		var edits []Edit
		edits, replaced = w.ledger().SetRate(limit, broker, w.configs[broker][limit.Key()], rate)
		w.apply(edits)
	}
	return replaced
}

func TestTheLastMoveRemovesTheRate(t *testing.T) {
	w := newWorld(t)
	w.configs["t"][balance.LeaderSide.ReplicasKey()] = "0:1,7:1"
	before := w.String()
	w.start(0, 100)
	w.start(1, 200)
	w.Now = w.Now.Add(time.Hour)
	w.place(0, 2)
	w.tidy()
	w.expectRate("100")
	if got := w.configs["t"][balance.FollowerSide.ReplicasKey()]; got != "1:2" {
		t.Errorf("the throttled followers are %s", got)
	}
	delete(w.Partitions, id(1))
	w.tidy()
	w.expect(before)
}

func TestAMoveThatMayBeStartingKeepsItsThrottle(t *testing.T) {
	for name, end := range map[string]func(*world){
		"killed":      func(w *world) { w.Now = w.Now.Add(StartGrace) },
		"clock ahead": func(w *world) { w.Now = w.Now.Add(-time.Hour) },
		"cancelled":   func(w *world) { w.Begun = []balance.ID{id(0)} },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			before := w.String()
			w.begin(0, 100)
			begun := w.String()
			w.tidy()
			w.expect(begun)
			end(w)
			w.tidy()
			w.expect(before)
		})
	}
}

func TestTheRatesOfOthersStayOrReturn(t *testing.T) {
	for _, broker := range []string{"", "1"} {
		w := newWorld(t)
		w.configs[broker][Sending.Key()], w.configs[broker][Receiving.Key()] = "7", "7"
		before := w.String()
		w.start(0, 100)
		if first, second := w.setRate(broker, 200), w.setRate(broker, 300); first != "7" || second != "" {
			t.Errorf("replaced %q and %q", first, second)
		}
		w.tidy()
		if w.configs[broker][Sending.Key()] != "300" {
			t.Errorf("the rate has ended before the move: %s", w)
		}
		w.place(0, 2)
		reachable := w.Brokers
		w.Brokers = nil
		w.tidy()
		w.Brokers = reachable
		w.tidy()
		w.expect(before)
	}
}

func TestARateThatWasChangedMeanwhileStays(t *testing.T) {
	w := newWorld(t)
	w.start(0, 100)
	w.configs[""][Sending.Key()], w.configs[""][Receiving.Key()] = "7", "7"
	w.place(0, 2)
	w.tidy()
	w.expectRate("7")
	if !w.ledger().Empty() {
		t.Error(w)
	}
}

func TestARunAndAMoveShareTheRate(t *testing.T) {
	for order := range 8 {
		runBeginsFirst, runEndsFirst, isChanged := order&1 > 0, order&2 > 0, order&4 > 0
		w := newWorld(t)
		before := w.String()
		steps := map[bool][2]func(){
			true: {func() {
				j := w.ledger().RunRecord
				w.applyRun(append(j.Claim("run", nil), j.Throttle(w.configs[""], 100)...))
			}, func() { w.applyRun(w.ledger().RunRecord.Close(w.configs[""])) }},
			false: {func() { w.start(0, 100) }, func() { w.place(0, 2); w.tidy() }},
		}
		steps[runBeginsFirst][0]()
		steps[!runBeginsFirst][0]()
		want := "100"
		if isChanged {
			want = "200"
			if replaced := w.setRate("", 200); replaced != "" {
				t.Errorf("%s passes for an operator's rate", replaced)
			}
		}
		steps[runEndsFirst][1]()
		w.expectRate(want)
		steps[!runEndsFirst][1]()
		w.expect(before)
	}
}

func TestRepair(t *testing.T) {
	w := newWorld(t)
	before := w.String()
	w.start(0, 100)
	if edits := w.ledger().Repair(w.View); edits != nil {
		t.Errorf("nothing is missing: %v", edits)
	}
	lists := fmt.Sprint(w.configs["t"])
	clear(w.configs["t"])
	delete(w.configs[""], Sending.Key())
	later := w.View
	later.Now = w.Now.Add(StartGrace)
	if edits := w.ledger().Repair(later); edits != nil {
		t.Errorf("it overrules the operator: %v", edits)
	}
	w.apply(w.ledger().Repair(w.View))
	w.expectRate("100")
	if fmt.Sprint(w.configs["t"]) != lists {
		t.Error(w)
	}
	w.place(0, 2)
	w.tidy()
	w.expect(before)
}

func TestMoveBetweenDisks(t *testing.T) {
	w := newWorld(t)
	w.configs[""][balance.MoveKey("disk", "of a later release")] = ""
	before := w.String()
	w.place(0, 1)
	to := DiskCopy{Replica: balance.Replica{ID: id(0), Broker: 1}, Dir: "/new.d"}
	w.apply(w.ledger().Begin(Start{w.Now.Unix(), 100}, nil, []DiskCopy{to}, w.Topics))
	begun, log := w.String(), map[balance.ID]int64{id(0): 1}
	for _, disks := range []map[int32][]balance.Disk{
		{1: {{Path: "/old", Logs: log}}},
		{1: {{Path: "/old", Logs: log}, {Path: to.Dir, Copies: log}}},
		nil, // the broker is down
	} {
		w.Disks = disks
		w.tidy()
		w.expect(begun)
		w.Now = w.Now.Add(time.Hour)
	}
	w.Disks = map[int32][]balance.Disk{1: {{Path: to.Dir, Logs: log}}}
	w.tidy()
	w.expect(before)
}

func TestBeginRestoresOnlyWhatWasReleasedTooEarly(t *testing.T) {
	w := newWorld(t)
	before := w.String()
	begin := func() []Edit {
		moves := []balance.Move{{ID: id(0), From: []int32{1}, To: []int32{2}}}
		disks := []DiskCopy{{Replica: balance.Replica{ID: id(0), Broker: 1}, Dir: "/new"}}
		return w.ledger().Begin(Start{w.Now.Unix(), 100}, moves, disks, w.Topics)
	}
	w.apply(begin())
	w.Now = w.Now.Add(StartGrace)
	if edits := begin(); len(edits) > 0 {
		t.Errorf("the moves are recorded twice: %v", edits)
	}
	w.tidy()
	w.expect(before)
	w.apply(begin())
	w.expectRate("100")
}

func TestARateThatWasSetDuringAMoveReturns(t *testing.T) {
	w := newWorld(t)
	w.start(0, 100)
	w.configs[""][Sending.Key()], w.configs[""][Receiving.Key()] = "7", "7"
	w.setRate("", 100)
	w.place(0, 2)
	for _, e := range w.ledger().Release(w.View) {
		if e.Key == Sending.Key() && e.Value != "7" {
			t.Errorf("the operator's rate becomes %q", e.Value)
		}
	}
	w.tidy()
	w.expectRate("7")
}
