package streams

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/deadline"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/metadata/image"
	"weir/test/harness/testseed"
)

// world is a group, its log, and the stream threads that use it. Subtopology 0 is stateful.
type world struct {
	*testing.T
	now      time.Time
	settings Settings
	image    *image.Image
	timers   *deadline.Queue[Timer]
	soft     *Soft
	group    *Group
	log      []Record
	threads  []*thread
	tasks    int
}

type thread struct {
	id        string
	process   string
	instance  *string
	offsets   []kmsg.TaskOffset
	epoch     int32
	runs      report
	told      report // the last assignment, which it takes its time to carry out
	endpoints int32
	hosts     []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
}

func newWorld(t *testing.T, partitions int32) *world {
	w := &world{
		T: t, now: time.UnixMilli(1e12), timers: &deadline.Queue[Timer]{}, soft: &Soft{}, group: New("g"), tasks: int(partitions) + 2,
		settings: Settings{MaxSize: 100, Session: time.Minute, AssignmentInterval: time.Second, InitialDelay: time.Second, Standbys: 1},
	}
	d := image.NewDelta(image.New())
	for i, name := range []string{"in", "changelog", "other"} {
		id := uuid.UUID{1, byte(i)}
		w.must(d.Replay(records.Versioned{Record: &records.TopicRecord{Name: name, TopicID: id}}))
		for p := range []int32{partitions, partitions, 2}[i] {
			w.must(d.Replay(records.Versioned{Record: &records.PartitionRecord{TopicID: id, PartitionID: p, Replicas: []int32{1}, ISR: []int32{1}}}))
		}
	}
	w.image = d.Apply(image.Provenance{Offset: 1})
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) step() *Step {
	return &Step{Now: w.now, Settings: w.settings, Image: w.image, Timers: w.timers, Soft: w.soft, Hashes: &consumer.Hashes{}}
}

// store appends records as they are read back from their bytes.
func (w *world) store(recs []Record) {
	for i := range recs {
		key, value := recs[i].Append(nil)
		if value != nil {
			value = value[2:]
		}
		r, err := Parse(recs[i].Kind, key[2:], value, valueVersion)
		w.must(err)
		w.log, w.group = append(w.log, *r), Apply(w.group, r)
	}
}

func (w *world) add(id, process string) *thread {
	c := &thread{id: id, process: process}
	c.reset()
	w.threads = append(w.threads, c)
	return c
}

func (c *thread) reset() {
	c.epoch, c.runs, c.told, c.endpoints = 0, report{{}, {}, {}}, report{{}, {}, {}}, -1
}

func (c *thread) request() *request {
	q := &request{
		Group: "g", MemberID: c.id, MemberEpoch: c.epoch, RebalanceTimeoutMillis: -1, EndpointInformationEpoch: c.endpoints,
		InstanceID: c.instance, TaskOffsets: c.offsets,
		ActiveTasks: c.runs[active], StandbyTasks: c.runs[standby], WarmupTasks: c.runs[warmup],
	}
	if c.epoch == 0 {
		q.RebalanceTimeoutMillis, q.ProcessID = 20_000, &c.process
		q.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: c.process}
		q.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"in"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "changelog"}}},
			{SubtopologyID: "1", SourceTopics: []string{"other"}},
		}}
	}
	return q
}

// send returns the response to a thread's heartbeat, which the thread does not see.
func (w *world) send(c *thread) *response {
	s, q := w.step(), c.request()
	if err := Validate(q); err != nil {
		w.Fatal(err)
	}
	r, err := w.group.Heartbeat(s, q, classic.Client{})
	if err != nil {
		return Refused(0, err)
	}
	w.store(s.Records)
	if got := r.PartitionsByUserEndpoint; got != nil && !reflect.DeepEqual(got, new(endpointCache).table(w.group, w.image)) {
		w.Fatalf("%s got stale endpoint information: %+v", c.id, got)
	}
	return r
}

func (w *world) beat(c *thread) {
	switch r := w.send(c); r.ErrorCode {
	case 0:
		c.epoch, c.endpoints = r.MemberEpoch, r.EndpointInformationEpoch
		if r.ActiveTasks != nil {
			c.told = report{r.ActiveTasks, r.StandbyTasks, r.WarmupTasks}
		}
		if r.PartitionsByUserEndpoint != nil {
			c.hosts = r.PartitionsByUserEndpoint
		}
	case kerr.FencedMemberEpoch.Code, kerr.UnknownMemberID.Code:
		c.reset()
	default:
		w.Fatalf("%s: %+v", c.id, r)
	}
}

// carryOut lets a thread start what it was told. A task that it had not started counts as released at once, so a lost
// response can have taken it back. The protocol cannot prevent that start, and the next heartbeat must end it.
func (w *world) carryOut(c *thread) {
	c.runs = c.told
	m := w.group.member(c.id)
	if m == nil || c.runs.within(newTasks(slices.Concat(m.assigned, m.revoking))) {
		return
	}
	if code := w.send(c).ErrorCode; code != kerr.FencedMemberEpoch.Code {
		w.Fatalf("%s runs tasks that it has lost, and its heartbeat returns the code %d", c.id, code)
	}
	c.reset()
}

// restart stops a static thread and gives it another member id and process. It has yet to join.
func (w *world) restart(c *thread, id, process string) {
	s := w.step()
	if _, err := w.group.Leave(s, &request{MemberID: c.id, InstanceID: c.instance, MemberEpoch: staticLeaveEpoch}); err == nil {
		w.store(s.Records)
	}
	c.id, c.process = id, process
	c.reset()
}

// pass lets time pass. A thread that is removed stops its tasks, as a real one does when its session ends.
func (w *world) pass(d time.Duration) {
	w.now = w.now.Add(d)
	for t, ok := w.timers.Pop(w.now); ok; t, ok = w.timers.Pop(w.now) {
		s := w.step()
		w.group.Due(s, t)
		w.store(s.Records)
	}
	for _, c := range w.threads {
		if w.group.member(c.id) == nil {
			c.reset()
		}
	}
}

// failOver loads the group from its compacted log, which must give the same group.
func (w *world) failOver() {
	type key struct {
		kind   Kind
		member string
	}
	last := map[key]int{}
	for i, r := range w.log {
		last[key{r.Kind, r.Member}] = i
	}
	loaded := New("g")
	for _, i := range slices.Sorted(maps.Values(last)) {
		loaded = Apply(loaded, &w.log[i])
	}
	if !reflect.DeepEqual(loaded.Describe(w.image, nil), w.group.Describe(w.image, nil)) || loaded.endpoints != w.group.endpoints ||
		!slices.Equal(sorted.Keys(loaded.holdings), sorted.Keys(w.group.holdings)) || !slices.Equal(sorted.Keys(loaded.claims), sorted.Keys(w.group.claims)) {
		w.Fatalf("loaded %+v, want %+v", loaded.Describe(w.image, nil), w.group.Describe(w.image, nil))
	}
	w.group, w.soft, w.timers = loaded, &Soft{}, &deadline.Queue[Timer]{}
	w.group.Load(w.step())
}

// countRunning counts the copies that run, and fails if two exclude each other.
func (w *world) countRunning() (n [3]int) {
	seen := map[string]bool{}
	for _, c := range w.threads {
		c.runs.mayOwn(func(t task) bool {
			n[t.role]++
			places := []string{c.process}
			if t.role == active {
				places = append(places, "the group")
			}
			for _, place := range places {
				what := fmt.Sprintf("%s_%d in %s", t.subtopology, t.partition, place)
				if seen[what] {
					w.Fatalf("task %s runs twice", what)
				}
				seen[what] = true
			}
			return false
		})
	}
	return n
}

// settle lets all threads cooperate, after which every task has to run.
func (w *world) settle() {
	for range 80 {
		for _, c := range w.threads {
			w.beat(c)
			c.runs = c.told
			w.countRunning()
		}
		w.pass(time.Second)
	}
	processes := map[string]bool{}
	for _, c := range w.threads {
		processes[c.process] = true
		if !reflect.DeepEqual(c.hosts, new(endpointCache).table(w.group, w.image)) {
			w.Errorf("%s has stale endpoint information", c.id)
		}
	}
	want := [3]int{active: w.tasks, standby: (w.tasks - 2) * min(w.settings.Standbys, len(processes)-1)}
	if got := w.countRunning(); got != want || w.group.State() != Stable {
		w.Fatalf("%s with %v running, want %v", w.group.State(), got, want)
	}
}

func TestRandomHistories(t *testing.T) {
	for _, seed := range testseed.List(t, testseed.Scale(20, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := newWorld(t, 1+r.Int32N(7))
			w.add("first", "p0").instance = new("first")
			for i := range 400 {
				at := r.IntN(len(w.threads))
				switch c, n := w.threads[at], r.IntN(100); {
				case n < 4 && len(w.threads) < 6:
					w.add(fmt.Sprint("m", i), fmt.Sprint("p", r.IntN(3)))
					if r.IntN(2) == 0 {
						w.threads[len(w.threads)-1].instance = new(fmt.Sprint("i", i))
					}
				case n < 6 && len(w.threads) > 1:
					w.threads = slices.Delete(w.threads, at, at+1)
					s := w.step()
					if _, err := w.group.Leave(s, &request{MemberID: c.id, MemberEpoch: leaveEpoch}); err == nil && r.IntN(2) == 0 {
						w.store(s.Records)
					} else {
						w.failOver() // it has crashed instead
					}
				case n < 8:
					w.settings.Standbys = r.IntN(3)
				case n < 10:
					w.failOver()
				case n < 13:
					w.send(c) // the response is lost
				case n < 16 && c.instance != nil:
					w.restart(c, fmt.Sprint("m", i), fmt.Sprint("p", r.IntN(3)))
				case n < 19:
					c.offsets = []kmsg.TaskOffset{{SubtopologyID: "0", Partition: r.Int32N(8), Offset: r.Int64N(9) - 1}}
				case n < 30:
					w.pass(time.Duration(r.IntN(4000)) * time.Millisecond)
				case n < 55:
					w.carryOut(c)
				default:
					w.beat(c)
				}
				w.countRunning()
			}
			w.settle()
		})
	}
}

func TestSlowRevocationRemovesMember(t *testing.T) {
	w := newWorld(t, 4)
	a := w.add("a", "p0")
	w.settle()
	w.beat(w.add("b", "p1"))
	w.beat(a)
	w.failOver()
	w.pass(19 * time.Second)
	w.beat(a)
	if w.group.member("a").phase != unrevoked {
		t.Fatalf("a is in phase %d", w.group.member("a").phase)
	}
	if w.pass(time.Second); w.group.member("a") != nil || w.group.Size() != 1 {
		t.Fatal("a is still a member after its rebalance timeout")
	}
}

func TestFullGroupAdmitsOnlyItsMembers(t *testing.T) {
	w := newWorld(t, 1)
	w.settings.MaxSize = 1
	a, b := w.add("a", "p"), w.add("b", "p")
	if got := []int16{w.send(a).ErrorCode, w.send(b).ErrorCode, w.send(a).ErrorCode}; !slices.Equal(got, []int16{0, kerr.GroupMaxSizeReached.Code, 0}) {
		t.Fatalf("error codes %v", got)
	}
}

// Compaction can bring back the members of a group that an earlier version replaced without tombstones.
func TestResurrectedMemberExpires(t *testing.T) {
	w := newWorld(t, 4)
	w.add("a", "p0")
	w.settle()
	for _, r := range slices.Clone(w.log) {
		if r.Member != "" {
			r.Member = "ghost"
			w.store([]Record{r})
		}
	}
	w.failOver()
	w.add("b", "p1")
	w.settle()
}
