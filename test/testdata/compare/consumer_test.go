package group_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/zeebo/xxh3"

	"weir/internal/base/rng"
	"weir/internal/coordinator/group"
	"weir/internal/coordinator/group/classic"
	"weir/internal/coordinator/group/consumer"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

var (
	cmpN      = flag.Uint64("cmp.n", 100, "seeds")
	cmpTrace  = flag.Uint64("cmp.trace", 0, "print this seed's trace")
	cmpTopics = []string{"t0", "t1", "t2", "u"}
)

type owned = []kmsg.ConsumerGroupHeartbeatRequestTopic

type cmpClient struct {
	name, id                  string
	instance                  *string
	epoch                     int32
	classic, joined, mustSync bool
	topics                    []string
	has                       owned
	peers                     []kmsg.JoinGroupResponseMember
}

type cmpWorld struct {
	r, ids                     *rng.Source
	config                     group.Config
	settings                   consumer.Settings
	core                       *group.Core
	at                         group.Step
	clients                    []*cmpClient
	lookups                    []*consumer.Resolve
	refuse, late, trace, final bool
	serial                     int
	out                        []byte
}

func pick[T any](w *cmpWorld, of ...T) T { return of[w.r.IntN(len(of))] }
func ref[T any](v T) *T                  { return &v }
func (w *cmpWorld) oneIn(n int) bool     { return w.r.IntN(n) == 0 }

func (w *cmpWorld) show(what string, v any) {
	if w.trace {
		b, _ := json.Marshal(v)
		b = regexp.MustCompile(`,?"Unknown\w*":(\{\}|null)`).ReplaceAll(b, nil)
		b = regexp.MustCompile(`(ID":)\[(\d+)(,\d+){15}\]`).ReplaceAll(b, []byte("$1$2"))
		b = regexp.MustCompile(`,"\w+":null`).ReplaceAll(b, nil)
		if what[0] == ' ' { // output: the checksum tells null from empty
			b = regexp.MustCompile(`,"\w+":\[\]`).ReplaceAll(b, nil)
		}
		fmt.Printf("%s %T %s\n", what, v, b)
	}
}

func (w *cmpWorld) num(what string, n int64) {
	w.out = strconv.AppendInt(append(w.out, what...), n, 10)
	w.show(what, n)
}

func (w *cmpWorld) response(m kmsg.Response) {
	w.out = m.AppendTo(w.out)
	if w.trace {
		b, decoded := m.AppendTo(nil), kmsg.ResponseForKey(m.Key())
		decoded.SetVersion(m.GetVersion())
		decoded.ReadFrom(b)
		w.show(fmt.Sprintf("  %04x", uint16(xxh3.Hash(b))), decoded)
	}
}

func (w *cmpWorld) run(r group.Result) {
	var failed *kerr.Error
	if len(r.Records) > 0 {
		w.num("  append at", w.at.Now.UnixMilli())
		if r.Atomic {
			w.num("  atomic", 1)
		}
		for i := range r.Records {
			k, v := r.Records[i].Append(nil)
			w.out = append(append(w.out, k...), v...)
			if w.trace {
				p, _ := group.ParseRecord(-1, k, v)
				w.show(fmt.Sprintf("  %04x", uint16(xxh3.Hash(v))), p)
			}
		}
		if !w.refuse {
			w.at.State = w.at.State.Apply(0, r.Records)
		}
		if w.refuse || w.late {
			failed = kerr.CoordinatorNotAvailable
			w.show("  failed; applied:", !w.refuse)
		}
		w.refuse, w.late = false, false
	}
	for _, a := range r.Answers {
		if failed != nil {
			a = group.Refuse(a, failed)
		}
		a.To(a.Response)
	}
	if r.Resolve != nil && !w.final {
		w.num(fmt.Sprint("  lookup ", r.Resolve.Regexes), 0)
		w.lookups = append(w.lookups, r.Resolve)
	}
	if r.Then != nil {
		w.run(r.Then(w.at, failed))
	}
}

func (w *cmpWorld) finishLookups() {
	for _, q := range w.lookups {
		w.show("lookup ends", q.Regexes)
		w.run(w.core.RegexResolved(w.at, q.Group, consumer.ResolveIn(w.at.Image, w.at.Now, q.Regexes)))
	}
	w.lookups = nil
}

// wait records only the timers that have an effect.
func (w *cmpWorld) wait(ms int) {
	w.show("wait", ms)
	end := w.at.Now.Add(time.Duration(ms) * time.Millisecond)
	for at := w.core.Next(); !at.IsZero() && !at.After(end); at = w.core.Next() {
		if at.After(w.at.Now) {
			w.at.Now = at
		}
		w.run(w.core.Due(w.at))
	}
	w.at.Now = end
}

func (w *cmpWorld) topic(name string) {
	d, p := image.NewDelta(w.at.Image), w.at.Image.Provenance
	p.Offset++
	add := func(r records.Metadata) {
		if err := d.Replay(records.Versioned{Record: r}); err != nil {
			panic(err)
		}
	}
	var id uuid.UUID
	from, to := 0, pick(w, 1, 1, 2, 2, 2, 3, 3, 4, 5)
	if w.oneIn(40) {
		to = 18
	}
	if t, ok := w.at.Image.Topic(name); ok {
		id, from, to = t.ID, t.NumPartitions(), pick(w, 0, t.NumPartitions()+1)
	} else {
		w.r.Read(id[:])
		add(&records.TopicRecord{Name: name, TopicID: id})
		w.at.NewTopicsAt = p.Offset
	}
	for i := from; i < to; i++ {
		add(&records.PartitionRecord{TopicID: id, PartitionID: int32(i), Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
	}
	if to == 0 {
		add(&records.RemoveTopicRecord{TopicID: id})
	}
	w.show("topic", []any{name, id, id[0], to})
	w.at.Image = d.Apply(p)
	w.core.TopicsChanged(w.at, []string{name})
}

func (w *cmpWorld) subscription() []string {
	return pick(w, []string{"t0"}, []string{"t0"}, []string{"t0", "t1"}, []string{"t1", "t0", "t1"}, []string{"u", "t2"}, []string{}, []string{})
}

func (w *cmpWorld) to(c *cmpClient) classic.Waiter {
	return func(r kmsg.Response) {
		w.response(r)
		switch m := r.(type) {
		case *kmsg.ConsumerGroupHeartbeatResponse:
			if m.ErrorCode != 0 {
				c.joined = c.joined && m.ErrorCode != 25 && m.ErrorCode != 110 && m.ErrorCode != 69
				return
			}
			c.id, c.joined = *m.MemberID, m.MemberEpoch > 0
			if c.joined && w.oneIn(12) {
				return
			} // lost
			c.epoch = m.MemberEpoch
			if m.Assignment != nil {
				c.has = owned{}
				for _, t := range m.Assignment.Topics {
					c.has = append(c.has, owned{{TopicID: t.TopicID, Partitions: t.Partitions}}...)
				}
			}
		case *kmsg.JoinGroupResponse:
			c.id, c.epoch, c.joined, c.mustSync, c.peers = m.MemberID, m.Generation, m.ErrorCode == 0, true, m.Members
			if m.ErrorCode == 25 || m.ErrorCode == 82 {
				c.id = ""
			}
		case *kmsg.HeartbeatResponse:
			c.joined = m.ErrorCode == 0 || m.ErrorCode == 27 && w.oneIn(3)
		case *kmsg.SyncGroupResponse:
			c.joined, c.mustSync = m.ErrorCode == 0, false
			var a kmsg.ConsumerMemberAssignment
			if a.ReadFrom(m.MemberAssignment) == nil {
				c.has = owned{}
				for _, x := range a.Topics {
					if t, ok := w.at.Image.Topic(x.Topic); ok {
						c.has = append(c.has, owned{{TopicID: t.ID, Partitions: x.Partitions}}...)
					}
				}
			}
		}
	}
}

// who is the client's identity, sometimes wrong.
func (w *cmpWorld) who(c *cmpClient) (string, *string, int32) {
	switch w.r.IntN(50) {
	case 0:
		return pick(w, "", "x", pick(w, w.clients...).id), c.instance, c.epoch
	case 1, 2:
		return c.id, pick(w, nil, ref("ia"), ref("ib"), ref("ix")), c.epoch
	case 3, 4:
		return c.id, c.instance, c.epoch + pick[int32](w, -1, -1, 1)
	}
	return c.id, c.instance, c.epoch
}

func (w *cmpWorld) send(q *kmsg.ConsumerGroupHeartbeatRequest, from string, to classic.Waiter) {
	w.show(from, q)
	if err := consumer.Validate(q, w.config.Consumer.Assignors); err != nil {
		to(consumer.Refused(q.Version, err))
		return
	}
	w.run(w.core.ConsumerHeartbeat(w.at, q, classic.Client{ID: from, Host: "/h"}, to))
}

func (w *cmpWorld) beat(c *cmpClient, leave int32) {
	q := &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", RebalanceTimeoutMillis: -1}
	if c.id == "" {
		if w.serial++; w.oneIn(6) {
			q.Version = 0
		} else {
			c.id = c.name + strconv.Itoa(w.serial)
		}
	}
	q.MemberID, q.InstanceID, q.MemberEpoch = w.who(c)
	q.Topics = pick(w, c.has, c.has, c.has, nil, owned{})
	if !c.joined {
		q.MemberEpoch, q.Topics = 0, owned{}
	}
	if w.oneIn(10) {
		c.topics = w.subscription()
		q.SubscribedTopicNames = c.topics
	}
	if !c.joined || w.oneIn(12) {
		q.RebalanceTimeoutMillis, q.SubscribedTopicNames = pick[int32](w, 3000, 20000, 60000), c.topics
	}
	if w.oneIn(10) || !c.joined && len(c.topics) == 0 {
		q.SubscribedTopicRegex = ref(pick(w, "t.", "t.", "t.", "t.", "t0|u", "t0|u", "z", "", "", "("))
	}
	if w.oneIn(10) {
		q.ServerAssignor = ref(pick(w, "range", "uniform"))
	}
	if w.oneIn(25) {
		q.RackID = ref(pick(w, "r1", "r2"))
	}
	if leave != 0 {
		q.MemberEpoch = leave
	}
	for n := 25; w.oneIn(n); n = 2 {
		switch w.r.IntN(8) {
		case 0:
			q.Group = " "
		case 1:
			q.InstanceID = ref("")
		case 2:
			q.RackID = ref(" ")
		case 3:
			q.RebalanceTimeoutMillis = -1
		case 4:
			q.Topics = owned{{TopicID: [16]byte{1}}}
		case 5:
			q.SubscribedTopicNames = nil
		case 6:
			q.MemberEpoch = pick[int32](w, -3, -2)
		case 7:
			q.ServerAssignor = ref("x")
		}
	}
	w.send(q, c.name, w.to(c))
}

func (w *cmpWorld) damaged(b []byte) []byte {
	if w.oneIn(40) {
		return pick(w, b[:1], b[:4], b[:7], append([]byte{0, 9}, b[2:]...))
	}
	return b
}

func (w *cmpWorld) join(c *cmpClient) {
	q := &kmsg.JoinGroupRequest{Version: pick[int16](w, 0, 3, 3, 9), Group: "g", ProtocolType: "consumer"}
	q.SessionTimeoutMillis, q.RebalanceTimeoutMillis = pick[int32](w, 15000, 50000, 50000), pick[int32](w, 4000, 30000, 30000)
	if q.MemberID, q.InstanceID, _ = w.who(c); q.InstanceID != nil {
		q.Version = 9
	}
	if q.Version == 0 {
		q.RebalanceTimeoutMillis = -1
	}
	if w.oneIn(50) {
		q.ProtocolType = "connect"
	}
	if w.oneIn(10) {
		c.topics = w.subscription()
	}
	m := kmsg.ConsumerMemberMetadata{Version: pick[int16](w, 0, 1, 3, 3), Topics: c.topics, Rack: pick(w, nil, nil, ref(""), ref("r1"))}
	for _, x := range c.has {
		name := "gone"
		if t, ok := w.at.Image.TopicByID(x.TopicID); ok {
			name = t.Name
		}
		m.OwnedPartitions = append(m.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: name, Partitions: x.Partitions})
	}
	names := []string{"range"}
	if w.oneIn(5) {
		names = pick(w, []string{"sticky", "range"}, []string{"range", "sticky"}, []string{"sticky"}, []string{"range", "range"})
	}
	for _, n := range names {
		q.Protocols = append(q.Protocols, kmsg.JoinGroupRequestProtocol{Name: n, Metadata: w.damaged(m.AppendTo(nil))})
	}
	w.show(c.name, q)
	w.show("subscription", m)
	w.run(w.core.Join(w.at, q, classic.Client{ID: c.name, Host: "/h"}, w.to(c)))
}

func (w *cmpWorld) sync(c *cmpClient) {
	q := &kmsg.SyncGroupRequest{Version: 5, Group: "g"}
	q.MemberID, q.InstanceID, q.Generation = w.who(c)
	if w.oneIn(4) {
		q.ProtocolType, q.Protocol = ref(pick(w, "consumer", "consumer", "x")), ref("range")
	}
	for i, p := range c.peers {
		a := kmsg.ConsumerMemberAssignment{Version: 1}
		for _, t := range []string{"t0", "t1"} {
			a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: t, Partitions: []int32{int32(i), pick[int32](w, -1, 1, 2, 16)}})
		}
		if w.oneIn(40) {
			a.UserData = []byte{1}
		}
		q.GroupAssignment = append(q.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: p.MemberID, MemberAssignment: w.damaged(a.AppendTo(nil))})
	}
	w.show(c.name, q)
	w.run(w.core.Sync(w.at, q, w.to(c)))
}

func (w *cmpWorld) act(c *cmpClient) {
	switch {
	case c.classic == w.oneIn(40):
		w.beat(c, 0)
	case !c.joined:
		w.join(c)
	case c.mustSync != w.oneIn(8):
		w.sync(c)
	default:
		q := &kmsg.HeartbeatRequest{Version: 4, Group: "g"}
		q.MemberID, q.InstanceID, q.Generation = w.who(c)
		w.show(c.name, q)
		w.run(w.core.Heartbeat(w.at, q, w.to(c)))
	}
}

func (w *cmpWorld) offsets(c *cmpClient) {
	id, instance, epoch := w.who(c)
	if epoch -= pick[int32](w, 0, 1, 2); w.oneIn(6) {
		id, instance, epoch = "", nil, -1
	}
	t, ok := w.at.Image.Topic(pick(w, "t0", "t1"))
	if !ok {
		return
	}
	p := pick[int32](w, 0, 1)
	w.show("commit, transactional commit, fetch, delete", []any{id, instance, epoch, t.Name, p})
	w.run(w.core.Commit(w.at, &kmsg.OffsetCommitRequest{Version: pick[int16](w, 8, 9, 9, 9), Group: "g", MemberID: id, InstanceID: instance, Generation: epoch, RetentionTimeMillis: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: t.Name, TopicID: t.ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p, Timestamp: -1}}}}}, w.response))
	w.response(w.core.TxnCommit(w.at, &kmsg.TxnOffsetCommitRequest{Version: 3, Group: "g", MemberID: id, InstanceID: instance, Generation: epoch,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: t.Name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: p}}}}}, 0, nil).Answers[0].Response)
	if err := w.at.State.MayFetch(&kmsg.OffsetFetchRequestGroup{Group: "g", MemberID: pick(w, &id, &id, nil), MemberEpoch: epoch}); err != nil {
		w.num("  fetch", int64(err.Code))
	}
	w.run(w.core.DeleteOffsets(w.at, &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: t.Name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}}, w.response))
}

func (w *cmpWorld) describe() kmsg.ConsumerGroupDescribeResponseGroup {
	d := w.core.DescribeConsumer(w.at, "g")
	w.response(&kmsg.ConsumerGroupDescribeResponse{Version: 1, Groups: []kmsg.ConsumerGroupDescribeResponseGroup{d}})
	w.response(&kmsg.ListGroupsResponse{Version: 5, Groups: w.core.List(w.at, nil, nil)})
	w.num("  bumps", w.core.Stats().Bumps)
	held := map[image.PartitionID]bool{}
	for _, m := range d.Members {
		for _, t := range m.Assignment.TopicPartitions {
			for _, p := range t.Partitions {
				id := image.PartitionID{Topic: t.TopicID, Partition: p}
				if held[id] {
					panic("a partition is held twice")
				}
				held[id] = true
			}
		}
	}
	return d
}

func (w *cmpWorld) store(kind consumer.Kind, of string, v records.Message) {
	w.show("stored by another version: "+of, v)
	w.at.State = w.at.State.Apply(0, []group.Record{{Producer: -1, Consumer: &consumer.Record{Kind: kind, Group: "g", Of: of, Value: v}}})
}

func (w *cmpWorld) reload() {
	if w.core != nil {
		w.run(group.Result{Answers: w.core.Lost()})
	}
	c := &w.config.Consumer
	c.MaxSize, c.ClassicMaxSize, c.Upgrade, c.Downgrade = pick(w, 1, 3, 4, 20, 20, 20, 20, 20), pick(w, 1, 20, 20, 20, 20), !w.oneIn(8), !w.oneIn(4)
	w.settings = consumer.Settings{Session: 45 * time.Second, Heartbeat: time.Second, AssignmentInterval: pick(w, 0, 0, time.Second)}
	w.show("load", []any{c, w.settings})
	w.core, w.lookups = group.New(&w.config, w.ids), nil
	w.run(w.core.Activate(w.at))
}

func (w *cmpWorld) event(mixed bool) {
	c := pick(w, w.clients...)
	switch k := w.r.IntN(100); {
	case k < 62:
		w.act(c)
	case k < 68: // the client restarts
		if c.instance != nil && !c.classic && !w.oneIn(4) {
			w.beat(c, -2)
		} else if !c.classic && !w.oneIn(4) {
			w.beat(c, -1)
		}
		c.id, c.joined, c.has, c.classic = pick(w, "", "", "", c.id), false, owned{}, mixed && w.oneIn(2)
	case k < 70:
		q := &kmsg.LeaveGroupRequest{Version: pick[int16](w, 2, 5, 5), Group: "g", MemberID: c.id}
		for range pick(w, 1, 1, 3) {
			id, instance, _ := w.who(pick(w, w.clients...))
			q.Members = append(q.Members, kmsg.LeaveGroupRequestMember{MemberID: pick(w, id, id, ""), InstanceID: instance})
		}
		w.show("admin", q)
		w.run(w.core.Leave(w.at, q, w.response))
	case k < 83:
		w.wait(pick(w, 1, 400, 999, 1000, 1000, 3000, 5000, 10000, 10001, 20000))
	case k < 86:
		w.topic(pick(w, cmpTopics...))
	case k < 90:
		w.offsets(c)
	case k < 92:
		w.refuse = true
	case k < 93:
		w.late = true
	case k < 95:
		if w.at.State.Consumer("g") != nil && w.oneIn(3) {
			w.store(consumer.KindPartitionMetadata, "", &records.ConsumerGroupPartitionMetadataValue{})
		}
		w.reload()
	case k < 96:
		w.show("delete", "g")
		r, err := w.core.DeleteGroup(w.at, "g")
		if w.run(r); err != nil {
			w.num("  refused", int64(err.Code))
		}
	default:
		w.describe()
	}
	if w.oneIn(2) {
		w.finishLookups()
	}
}

// settle checks progress: with cooperating members, every subscribed partition gets a consumer.
func (w *cmpWorld) settle() {
	w.refuse, w.late = false, false
	w.wait(500)
	for round := range 7 {
		for _, m := range w.core.DescribeConsumer(w.at, "g").Members {
			if m.MemberType == 0 {
				return
			}
			w.send(&kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", MemberID: m.MemberID, RebalanceTimeoutMillis: 60000,
				SubscribedTopicNames: append([]string{}, m.SubscribedTopics...), Topics: owned{}}, m.ClientID, w.response)
		}
		if w.finishLookups(); round < 4 {
			w.wait(11000)
		}
	}
	d := w.describe()
	for t := range w.at.Image.Topics() {
		want, got := 0, 0
		for _, m := range d.Members {
			re := *m.SubscribedTopicRegex
			if slices.Contains(m.SubscribedTopics, t.Name) || re == "t." && t.Name != "u" || re == "t0|u" && (t.Name == "t0" || t.Name == "u") {
				want = t.NumPartitions()
			}
			for _, x := range m.Assignment.TopicPartitions {
				if x.Topic == t.Name {
					got += len(x.Partitions)
				}
			}
		}
		if got != want {
			panic(fmt.Sprintf("%d of %d partitions of %s have a consumer", got, want, t.Name))
		}
	}
}

func cmpPlay(seed uint64, buf []byte) (out []byte, failure any) {
	w := &cmpWorld{r: rng.New(seed), ids: rng.New(^seed), trace: *cmpTrace != 0, out: buf[:0]}
	if !w.trace {
		defer func() { failure = recover() }()
	}
	w.at = group.Step{Now: time.UnixMilli(1e9), State: group.NewState(), Image: image.New()}
	w.config = group.Config{Classic: classic.Config{MaxSize: 20, InitialDelay: pick(w, 0, 0, time.Second)}, MaxSession: time.Hour, Retention: time.Minute, CheckEvery: 70007 * time.Millisecond,
		Consumer: consumer.Config{Assignors: []string{"uniform", "range"}, RegexRefresh: 25 * time.Second},
		Settings: func(*image.Image, string) consumer.Settings { return w.settings }}
	w.reload()
	w.topic("t0")
	w.topic(pick(w, cmpTopics[1:]...))
	mixed, common := !w.oneIn(3), w.subscription()
	for i := range pick(w, 2, 2, 3, 3, 3, 3, 4, 4, 5, 14) {
		c := &cmpClient{name: string(rune('a' + i)), classic: mixed && !w.oneIn(3), topics: pick(w, common, common, w.subscription()), has: owned{}}
		if w.oneIn(2) {
			c.instance = ref("i" + c.name)
		}
		w.clients = append(w.clients, c)
	}
	for range 60 {
		w.event(mixed)
	}
	d := w.describe()
	switch c := pick(w, w.clients...); {
	case !mixed && w.oneIn(3):
		w.settle()
	case len(d.Members) > 0 && w.oneIn(8):
		w.final = true
		if id := d.Members[0].MemberID; w.oneIn(2) {
			w.store(consumer.KindMember, id, &records.ConsumerGroupMemberMetadataValue{InstanceID: d.Members[0].InstanceID, SubscribedTopicRegex: d.Members[0].SubscribedTopicRegex, SubscribedTopicNames: d.Members[0].SubscribedTopics, ServerAssignor: ref("custom")})
		} else {
			w.store(consumer.KindCurrent, id, &records.ConsumerGroupCurrentMemberAssignmentValue{MemberEpoch: d.Members[0].MemberEpoch, State: 9})
		}
		w.act(c)
		return w.out, nil
	}
	w.wait(150000)
	if len(w.describe().Members) > 0 {
		panic("a member has no session")
	}
	return w.out, nil
}

func TestCompare(t *testing.T) {
	if *cmpTrace != 0 {
		cmpPlay(*cmpTrace, nil)
		return
	}
	var out []byte
	for seed := uint64(1); seed <= *cmpN; seed++ {
		var failure any
		if out, failure = cmpPlay(seed, out); failure != nil {
			fmt.Println("seed", seed, "PANIC", failure)
			continue
		}
		fmt.Printf("seed %d %016x\n", seed, xxh3.Hash(out))
	}
}
