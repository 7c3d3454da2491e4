package share

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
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
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/test/harness/testseed"
)

const (
	testSession = 45 * time.Second
	testMaxSize = 4
)

var testConfig = Config{MaxSize: testMaxSize, InitializeRetry: 4 * time.Second, Settings: func(*image.Image, string) consumer.Settings {
	return consumer.Settings{Session: testSession, Heartbeat: time.Second, AssignmentInterval: time.Second}
}}

type storedRecord struct {
	key   string
	value []byte
}

// partitionState models the share coordinator's state of one partition.
type partitionState struct {
	epoch    int32
	consumed bool // it was assigned since an operator last changed it
}

// world is one group with its coordinator, its members and the share coordinator, under random faults.
type world struct {
	*testing.T
	rand   *rand.Rand
	faults bool
	now    time.Time
	image  *image.Image
	log    []storedRecord
	group  *Group
	soft   *Soft
	timers *deadline.Queue[Timer]
	change *Change           // committed and not yet carried out
	late   []sharestate.Init // timed out, and may still arrive
	states map[sharestate.Key]*partitionState
	epochs map[string]int32 // as the members know them
	views  map[string]Partitions
}

var testTopics = []string{"a", "b", "c"}

func (w *world) chance(oneIn int) bool { return w.faults && w.rand.IntN(oneIn) == 0 }

// step runs a decision and appends its records, unless the log refuses them. It reports whether both succeeded.
func (w *world) step(decide func(*Step) *Error) bool {
	s := &Step{Now: w.now, Config: &testConfig, Image: w.image, Timers: w.timers, Soft: w.soft, Group: w.group}
	s.TopicsAt, s.Hashes = w.image.Offset, &consumer.Hashes{}
	if s.Group == nil {
		s.Group = New("g")
	}
	if err := decide(s); err != nil {
		if len(s.Records) > 0 || s.Change != nil {
			w.Fatalf("%v came with changes", err)
		}
		return false
	}
	if len(s.Records) > 0 && w.chance(10) {
		w.soft.Abort(s.Change)
		return false
	}
	for _, r := range s.Records {
		key, value := r.Append(nil)
		w.log, w.group = append(w.log, storedRecord{string(key), value}), Apply(w.group, &r)
	}
	if w.group == nil {
		w.soft, w.late = &Soft{}, nil // epochs start again, so nothing can fence these
		if len(w.states) > 0 {
			w.Fatalf("the group is deleted, and its state is left: %v", w.states)
		}
	}
	if s.Change != nil {
		w.change = s.Change
	}
	return true
}

func (w *world) heartbeat(id string, epoch int32, topics []string) {
	q := &kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: id, MemberEpoch: epoch, SubscribedTopicNames: topics}
	var res *kmsg.ShareGroupHeartbeatResponse
	var err *Error
	ok := w.step(func(s *Step) *Error {
		res, err = s.Heartbeat(q, classic.Client{ID: "c"})
		return err
	})
	switch {
	case err != nil && err != ErrBusy, ok && epoch == leaveEpoch:
		delete(w.epochs, id)
	case !ok:
	case topics == nil && w.chance(8):
		// The response is lost. If the epoch cannot reveal that, only the full request that clients send after a timeout does.
		if res.MemberEpoch == epoch {
			w.faults = false
			w.heartbeat(id, epoch, w.group.member(id).topics)
			w.faults = true
		}
	default:
		w.epochs[id] = res.MemberEpoch
		if res.Assignment != nil {
			w.views[id] = Partitions{}
			for _, t := range res.Assignment.TopicPartitions {
				w.views[id].add(t.TopicID, t.Partitions)
			}
		}
		if !w.views[id].equal(w.group.member(id).assigned) {
			w.Fatalf("%s knows of %v, and has %v", id, w.views[id], w.group.member(id).assigned)
		}
		w.consume(id)
	}
}

// consume checks that what a member was just assigned has state.
func (w *world) consume(id string) {
	for topic, ps := range w.views[id] {
		if _, exists := w.image.TopicByID(topic); !exists {
			continue
		}
		for _, p := range ps {
			state := w.states[sharestate.Key{Group: "g", Topic: topic, Partition: p}]
			if state == nil {
				w.Fatalf("%s is assigned %v-%d, which has no state", id, topic, p)
			}
			state.consumed = true
		}
	}
}

func (w *world) initialize(in sharestate.Init, byOperator bool) *kerr.Error {
	old := w.states[in.Key]
	switch _, exists := w.image.TopicByID(in.Key.Topic); {
	case !exists:
		return kerr.UnknownTopicOrPartition
	case old != nil && old.epoch > in.StateEpoch:
		return kerr.FencedStateEpoch
	case old != nil && old.consumed && !byOperator:
		w.Fatalf("the progress in %v is discarded at epoch %d", in.Key, in.StateEpoch)
	}
	w.states[in.Key] = &partitionState{epoch: in.StateEpoch}
	return nil
}

func (w *world) carryOut() {
	c := w.change
	w.change = nil
	for _, in := range c.Initialize {
		r := sharestate.Result{Err: kerr.RequestTimedOut}
		if !w.chance(5) {
			r.Err = w.initialize(in, c.exclusive)
		} else if !c.exclusive {
			w.late = append(w.late, in)
		}
		c.Results = append(c.Results, r)
	}
	for _, key := range c.Delete {
		if state := w.states[key]; state != nil {
			state.consumed = false
		}
		r := sharestate.Result{Err: kerr.RequestTimedOut}
		if !w.chance(8) {
			r.Err = nil
			delete(w.states, key)
		}
		c.Results = append(c.Results, r)
		w.late = slices.DeleteFunc(w.late, func(in sharestate.Init) bool { return in.Key == key }) // deletion drops the fence
	}
	w.step(func(s *Step) *Error { return s.Finish(c) })
}

// failOver loads the group from its log, compacted at random.
func (w *world) failOver() {
	if c := w.change; c != nil && c.exclusive {
		w.carryOut()
	} else if c != nil {
		w.late, w.change = append(w.late, c.Initialize...), nil
	}
	latest, cleaned := map[string]int{}, w.rand.IntN(len(w.log)+1)
	for i, r := range w.log[:cleaned] {
		latest[r.key] = i
	}
	var log []storedRecord
	var loaded *Group
	for i, r := range w.log {
		if i < cleaned && (latest[r.key] != i || r.value == nil && w.chance(2)) {
			continue
		}
		var body []byte
		var version int16
		if r.value != nil {
			body, version = r.value[2:], int16(binary.BigEndian.Uint16(r.value))
		}
		parsed, err := Parse(Kind(binary.BigEndian.Uint16([]byte(r.key))), []byte(r.key[2:]), body, version)
		if err != nil {
			w.Fatal(err)
		}
		log, loaded = append(log, r), Apply(loaded, parsed)
	}
	if got, want := dump(loaded), dump(w.group); got != want {
		w.Fatalf("loaded\n%s\nwant\n%s", got, want)
	}
	w.log, w.group, w.soft, w.timers = log, loaded, &Soft{}, &deadline.Queue[Timer]{}
	if loaded != nil {
		w.step(func(s *Step) *Error { s.StartSessions(); return nil })
	}
}

func dump(g *Group) string {
	if g == nil {
		return "no group"
	}
	text := fmt.Sprint(g.Epoch, g.metadataHash, g.assignmentEpoch, g.assignmentMs, g.ledger.value())
	for id, m := range sorted.All(g.members) {
		text += fmt.Sprintln(id, *m)
	}
	for id, target := range sorted.All(g.targets) {
		text += fmt.Sprintln(id, target)
	}
	return text
}

// changeTopic creates, grows or deletes a topic.
func (w *world) changeTopic(name string) {
	d := image.NewDelta(w.image)
	replay := func(r records.Metadata) {
		if err := d.Replay(records.Versioned{Record: r}); err != nil {
			w.Fatal(err)
		}
	}
	grow := func(id uuid.UUID, p int) {
		replay(&records.PartitionRecord{TopicID: id, PartitionID: int32(p), Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
	}
	switch t, exists := w.image.Topic(name); {
	case !exists:
		id := uuid.UUID{1, byte(w.image.Provenance.Offset)}
		replay(&records.TopicRecord{Name: name, TopicID: id})
		grow(id, 0)
	case w.rand.IntN(4) > 0:
		grow(t.ID, t.NumPartitions())
	default:
		replay(&records.RemoveTopicRecord{TopicID: t.ID})
		for p := range int32(t.NumPartitions()) {
			delete(w.states, sharestate.Key{Group: "g", Topic: t.ID, Partition: p})
		}
		if w.group != nil {
			defer w.step(func(s *Step) *Error { s.ForgetTopics([]uuid.UUID{t.ID}); return nil })
		}
	}
	w.image = d.Apply(image.Provenance{Offset: w.image.Provenance.Offset + 1})
}

func (w *world) advance(d time.Duration) {
	w.now = w.now.Add(d)
	for t, due := w.timers.Pop(w.now); due; t, due = w.timers.Pop(w.now) {
		if w.group != nil {
			w.step(func(s *Step) *Error { s.Expire(t.Member); return nil })
		}
	}
}

// operate sends an operator's request, which succeeds only while the group has no members.
func (w *world) operate(topic string) {
	kind := w.rand.IntN(3)
	if w.group == nil && kind > 0 {
		return
	}
	w.step(func(s *Step) (err *Error) {
		switch kind {
		case 0:
			t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic, Partitions: make([]kmsg.AlterShareGroupOffsetsRequestTopicPartition, 1)}
			_, err = s.AlterOffsets(&kmsg.AlterShareGroupOffsetsRequest{Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{t}})
		case 1:
			_, err = s.DeleteOffsets(&kmsg.DeleteShareGroupOffsetsRequest{Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}})
		default:
			err = s.DeleteGroup()
		}
		return err
	})
}

func (w *world) act() {
	id, topic := fmt.Sprint("m", w.rand.IntN(testMaxSize+1)), testTopics[w.rand.IntN(len(testTopics))]
	epoch, joined := w.epochs[id]
	switch n := w.rand.IntN(100); {
	case n < 40 && joined:
		w.heartbeat(id, epoch, nil)
	case n < 45 && joined:
		w.heartbeat(id, leaveEpoch, nil)
	case n < 50:
		w.heartbeat(id, epoch, []string{topic, testTopics[w.rand.IntN(len(testTopics))]})
	case n < 65 && w.change != nil:
		w.carryOut()
	case n < 68 && len(w.late) > 0:
		i := w.rand.IntN(len(w.late))
		_ = w.initialize(w.late[i], false) // nobody waits for the result
		w.late = slices.Delete(w.late, i, i+1)
	case n < 73:
		w.changeTopic(topic)
	case n < 76:
		w.failOver()
	case n < 86:
		w.operate(topic)
	case n < 88:
		w.advance(testSession)
	default:
		w.advance(400 * time.Millisecond)
	}
	if w.group != nil && w.group.Size() > testMaxSize {
		w.Fatalf("%d members", w.group.Size())
	}
}

// settle checks that without faults every subscribed partition gets a member, and that the group then writes nothing.
func (w *world) settle() {
	w.faults = false
	written := 0
	for range 16 {
		written = len(w.log)
		w.advance(testConfig.InitializeRetry)
		if w.change != nil {
			w.carryOut()
		}
		for i := range testMaxSize + 1 {
			if id := fmt.Sprint("m", i); w.epochs[id] > 0 {
				w.heartbeat(id, w.epochs[id], nil)
			}
		}
	}
	if len(w.log) != written {
		w.Fatalf("the group still writes:\n%s", dump(w.group))
	}
	if w.group == nil {
		return
	}
	got, want := Partitions{}, Partitions{}
	for id, m := range sorted.All(w.group.members) {
		for topic, ps := range w.views[id] {
			got.add(topic, ps)
		}
		for _, name := range m.topics {
			if t, ok := w.image.Topic(name); ok {
				for p := range t.Partitions() {
					want.add(t.ID, []int32{p})
				}
			}
		}
	}
	if !got.equal(want) || w.group.Size() != len(w.epochs) {
		w.Fatalf("%v are assigned %v, want %v:\n%s", w.epochs, got, want, dump(w.group))
	}
}

func TestRandomHistories(t *testing.T) {
	for _, seed := range testseed.List(t, testseed.Scale(24, 120)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &world{
				T: t, rand: rand.New(rand.NewPCG(seed, 1)), faults: true, now: time.Unix(1e9, 0), image: image.New(),
				soft: &Soft{}, timers: &deadline.Queue[Timer]{},
				states: map[sharestate.Key]*partitionState{}, epochs: map[string]int32{}, views: map[string]Partitions{},
			}
			for range 400 {
				w.act()
			}
			w.settle()
		})
	}
}
