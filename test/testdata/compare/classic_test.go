package group_test

import (
	"bufio"
	"flag"
	"fmt"
	"hash/crc64"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"encoding/json"
	"weir/internal/base/rng"
	"weir/internal/coordinator/group"
	"weir/internal/coordinator/group/classic"
	"weir/internal/coordinator/group/consumer"
	"weir/internal/metadata/image"
)

var (
	cmpN     = flag.Int("cmp.n", 0, "print the digests of seeds 1..n")
	cmpTrace = flag.Int("cmp.trace", 0, "print the trace of a seed")
)

func TestCompare(t *testing.T) {
	w := bufio.NewWriter(os.Stdout)
	defer w.Flush()
	if *cmpTrace > 0 {
		play(*cmpTrace, w)
	}
	for n := 1; n <= *cmpN; n++ {
		h := crc64.New(crc64.MakeTable(crc64.ISO))
		play(n, h)
		fmt.Fprintf(w, "seed %d %x\n", n, h.Sum64())
	}
}

type client struct {
	id       string
	gen      int32
	instance *string
	offer    []kmsg.JoinGroupRequestProtocol
}
type reply struct {
	n int
	r kmsg.Response
	c *client
}
type world struct {
	*rng.Source
	w       io.Writer
	cfg     group.Config
	core    *group.Core
	st      group.Step
	end     int64
	clients []*client
	writes  []func(group.Step, *kerr.Error) group.Result
	replies []reply
	n       int
	slow    bool
	sure    bool
	kind    string
	last    string
	buf     []byte
}

func pick[T any](w *world, v ...T) T { return v[w.IntN(len(v))] }
func (w *world) one(n int) bool      { return w.IntN(n) == 0 }
func (w *world) emit(what string, n int, b []byte, v any) {
	if *cmpTrace > 0 {
		j, _ := json.Marshal(v)
		fmt.Fprintf(w.w, "%d %s #%d %T %.1500s crc %x\n", w.st.Now.UnixMicro()-1e15, what, n, v, j, crc64.Checksum(b, crc64.MakeTable(crc64.ISO)))
	} else if b != nil {
		fmt.Fprint(w.w, w.st.Now.UnixMicro(), n)
		w.w.Write(b)
	}
}
func (w *world) to(c *client, q kmsg.Request) classic.Waiter {
	w.n++
	n := w.n
	w.emit("REQUEST", n, nil, q)
	return func(r kmsg.Response) {
		if _, ok := r.(*kmsg.ConsumerGroupHeartbeatResponse); ok {
			return
		}
		w.replies = append(w.replies, reply{n, r, c})
	}
}
func (w *world) waits(what string, m *classic.Missing) {
	s := fmt.Sprint(m.State, m.Generation, m.Since.UnixMilli(), m.Until.UnixMicro())
	for _, a := range m.Members {
		s += " " + a.ID + " " + a.Role
	}
	w.emit(what, 0, []byte(s), s)
}
func (w *world) do(r group.Result) {
	var failed *kerr.Error
	if len(r.Records) > 0 {
		for i := range r.Records {
			r.Records[i].Delta = int32(i)
			if r.Records[i].Consumer == nil {
				k, v := r.Records[i].Append(nil)
				w.emit("  record", 0, slices.Concat(k, v), r.Records[i])
			}
		}
		if !w.sure && w.one(12) {
			failed = kerr.NotCoordinator
			w.emit("APPEND REFUSED", 0, nil, nil)
		} else {
			w.st.State = w.st.State.Apply(w.end, r.Records)
			w.end += int64(len(r.Records))
		}
	}
	for _, a := range r.Answers {
		if failed != nil {
			a = group.Refuse(a, failed)
		}
		a.To(a.Response)
	}
	slices.SortStableFunc(w.replies, func(a, b reply) int { return a.n - b.n })
	for _, x := range w.replies {
		if j, ok := x.r.(*kmsg.JoinGroupResponse); ok && (j.ErrorCode == 0 || j.ErrorCode == 79) {
			x.c.id, x.c.gen = j.MemberID, j.Generation
		}
		w.buf = x.r.AppendTo(w.buf[:0])
		w.emit("  response", x.n, w.buf, x.r)
	}
	w.replies = w.replies[:0]
	for _, m := range r.Waits {
		w.waits("  logged wait", m)
	}
	if r.Then != nil && failed != nil {
		w.do(r.Then(w.st, failed))
	} else if r.Then != nil {
		w.writes = append(w.writes, r.Then)
	}
}
func (w *world) finish() {
	f := w.writes[0]
	w.writes = w.writes[1:]
	var failed *kerr.Error
	if !w.sure && w.one(8) {
		failed = kerr.CoordinatorNotAvailable
	}
	w.emit("WRITE ENDS, failed:", 0, nil, failed != nil)
	w.do(f(w.st, failed))
}
func (w *world) flush() {
	for len(w.writes) > 0 {
		w.finish()
	}
}
func (w *world) observe() kmsg.DescribeGroupsResponseGroup {
	d, m := w.core.Describe(w.st, "g", 6)
	w.buf = (&kmsg.DescribeGroupsResponse{Version: 6, Groups: []kmsg.DescribeGroupsResponseGroup{d}}).AppendTo(w.buf[:0])
	if string(w.buf) != w.last {
		w.last = string(w.buf)
		w.emit("  group", 0, w.buf, d)
		if m != nil {
			w.waits("  awaited", m)
		}
	}
	return d
}

// pass fires each timer at its exact time. Timers without a visible effect leave no trace.
func (w *world) pass(d time.Duration) {
	to := w.st.Now.Add(d)
	for i := 0; ; i++ {
		at := w.core.Next()
		if at.IsZero() || at.After(to) {
			break
		}
		if i > 100000 {
			panic("timers spin")
		}
		if at.After(w.st.Now) {
			w.st.Now = at
		}
		w.do(w.core.Due(w.st))
		w.observe()
	}
	w.st.Now = to
}
func (w *world) after(r group.Result) {
	w.do(r)
	for len(w.writes) > 0 && (!w.slow || w.one(4)) {
		w.finish()
	}
	w.observe()
	w.pass(time.Microsecond) // timers of different events never tie
}
func (w *world) who(c *client) (string, *string, int32) {
	id, in, gen := c.id, c.instance, c.gen
	switch w.IntN(40) {
	case 0:
		id = ""
	case 1:
		id = "x"
	case 2:
		in = nil
	case 3:
		in = new(pick(w, "i0", "i1", "i9"))
	case 4:
		gen += pick[int32](w, -1, 1)
	case 5:
		id, in, gen = "", nil, -1
	case 6, 7:
		if d := w.observe(); len(d.Members) > 0 {
			m := pick(w, d.Members...)
			id, in, gen = m.MemberID, m.InstanceID, max(0, pick(w, w.clients...).gen)
		}
	}
	return id, in, gen
}
func (w *world) join(c *client) {
	if len(c.offer) == 0 || w.one(8) {
		c.offer = nil
		for _, name := range strings.Fields(pick(w, "x", "x y", "x y", "x y", "y x", "y x", "y x", "z y x", "z x y", "y", "x x y", "- x y", "")) {
			b := (&kmsg.ConsumerMemberMetadata{Topics: []string{pick(w, "t", "u")}}).AppendTo(nil)
			if w.one(25) {
				b = b[:w.IntN(9)]
			}
			c.offer = append(c.offer, kmsg.JoinGroupRequestProtocol{Name: strings.Trim(name, "-"), Metadata: b})
		}
	}
	if !w.one(8) && !slices.ContainsFunc(w.observe().Members, func(m kmsg.DescribeGroupsResponseGroupMember) bool { return m.MemberID == c.id }) && (c.gen >= 0 || w.one(4)) {
		c.id = ""
	}
	q := &kmsg.JoinGroupRequest{Version: pick[int16](w, 0, 3, 3, 4, 7, 9), Group: "g", ProtocolType: w.kind,
		SessionTimeoutMillis: pick[int32](w, 6007, 11003, 31013, 31013, 400009), RebalanceTimeoutMillis: pick[int32](w, -1, 0, 2017, 4021, 7027, 7027, 21031, 21031, 500029)}
	if q.MemberID, q.InstanceID, _ = w.who(c); q.InstanceID != nil {
		q.Version = pick[int16](w, 5, 8, 9)
	}
	if w.one(40) {
		q.ProtocolType, q.Reason = pick(w, "", "connect"), new("why")
	}
	for _, p := range c.offer {
		q.Protocols = append(q.Protocols, kmsg.JoinGroupRequestProtocol{Name: p.Name, Metadata: slices.Clone(p.Metadata)})
	}
	from := classic.Client{ID: pick(w, "c", "d"), Host: pick(w, "/h", "/k")}
	if w.one(5000) {
		from.ID = "a" + strings.Repeat("é", 16380)
	}
	r := w.core.Join(w.st, q, from, w.to(c, q))
	for _, p := range q.Protocols {
		clear(p.Metadata) // the request buffer is reused
	}
	w.after(r)
	if q.MemberID == "" && c.id != "" && c.gen < 0 && !w.one(4) {
		w.join(c)
	}
}
func (w *world) sync(c *client) {
	q := &kmsg.SyncGroupRequest{Version: pick[int16](w, 3, 5), Group: "g"}
	q.MemberID, q.InstanceID, q.Generation = w.who(c)
	if w.one(8) {
		q.ProtocolType, q.Protocol = pick(w, nil, &w.kind, new("")), pick(w, nil, new("x"), new(""))
	}
	for range w.IntN(6) {
		a := &kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{int32(w.IntN(99))}}}}
		q.GroupAssignment = append(q.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: pick(w, w.clients...).id, MemberAssignment: a.AppendTo(nil)})
	}
	r := w.core.Sync(w.st, q, w.to(c, q))
	for _, a := range q.GroupAssignment {
		clear(a.MemberAssignment)
	}
	w.after(r)
}
func (w *world) event() {
	c := pick(w, w.clients...)
	switch k := w.IntN(100); {
	case k < 12:
		w.join(c)
	case k < 22:
		c.id = ""
		w.join(c)
	case k < 34:
		for _, c := range w.clients {
			w.join(c)
		}
		w.pass(pick(w, 0, 0, 6500*time.Millisecond))
		fallthrough
	case k < 40:
		for _, c := range w.clients {
			if !w.one(6) {
				w.sync(c)
			}
		}
	case k < 46:
		w.sync(c)
	case k < 56:
		q := &kmsg.HeartbeatRequest{Version: 4, Group: "g"}
		q.MemberID, q.InstanceID, q.Generation = w.who(c)
		w.after(w.core.Heartbeat(w.st, q, w.to(c, q)))
	case k < 62:
		q := &kmsg.LeaveGroupRequest{Version: pick[int16](w, 1, 5, 5), Group: "g", MemberID: c.id}
		for range w.IntN(3) {
			id, in, _ := w.who(pick(w, w.clients...))
			q.Members = append(q.Members, kmsg.LeaveGroupRequestMember{MemberID: pick(w, id, id, ""), InstanceID: in})
		}
		w.after(w.core.Leave(w.st, q, w.to(c, q)))
	case k < 68:
		q := &kmsg.OffsetCommitRequest{Version: 8, Group: "g", RetentionTimeMillis: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: pick(w, "t", "u"), Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Timestamp: -1}}}}}
		q.MemberID, q.InstanceID, q.Generation = w.who(c)
		w.after(w.core.Commit(w.st, q, w.to(c, q)))
	case k < 71: // oversized metadata: the membership check runs, and no transaction stays open
		q := &kmsg.TxnOffsetCommitRequest{Version: 3, Group: "g", Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Metadata: new("long")}}}}}
		q.MemberID, q.InstanceID, q.Generation = w.who(c)
		w.after(w.core.TxnCommit(w.st, q, 0, w.to(c, q)))
	case k < 75:
		q := &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: pick(w, "t", "u"), Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}}
		w.after(w.core.DeleteOffsets(w.st, q, w.to(c, q)))
	case k < 76:
		r, err := w.core.DeleteGroup(w.st, "g")
		w.emit("DELETE", 0, fmt.Append(nil, err), err)
		w.after(r)
	case k < 79:
		w.flush()
		w.cfg.Classic.MaxSize = pick(w, 1, 2, 3, 9, 9)
		w.emit("RELOAD", 0, nil, w.cfg.Classic)
		w.do(group.Result{Answers: w.core.Lost()})
		w.after(w.core.Activate(w.st))
	case k < 81: // upgrade, and downgrade at once
		w.flush()
		if w.observe().State != "Stable" {
			return
		}
		w.sure = true
		for _, epoch := range []int32{0, -1} {
			q := &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", MemberID: "new", MemberEpoch: epoch, RebalanceTimeoutMillis: 1000, SubscribedTopicNames: []string{"t"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
			w.do(w.core.ConsumerHeartbeat(w.st, q, classic.Client{}, w.to(c, q)))
			w.flush()
		}
		w.sure = false
		w.after(group.Result{})
	default:
		w.pass(time.Duration(w.IntN(pick(w, 2000, 2000, 4000, 4000, 4000, 12000, 12000, 40000, 400000))) * time.Millisecond)
	}
}

func play(seed int, out io.Writer) {
	defer func() {
		if p := recover(); p != nil {
			panic(fmt.Sprint("seed ", seed, ": ", p))
		}
	}()
	w := &world{Source: rng.New(uint64(seed)), w: out}
	w.cfg = group.Config{
		Classic:    classic.Config{MaxSize: pick(w, 2, 3, 9, 9), InitialDelay: pick(w, 0, 3001*time.Millisecond)},
		MinSession: time.Second, MaxSession: time.Hour, Retention: 3 * time.Minute, CheckEvery: 200003 * time.Millisecond,
		Consumer: consumer.Config{MaxSize: 99, ClassicMaxSize: 99, Assignors: []string{"range"}, Upgrade: true, Downgrade: true},
		Settings: func(*image.Image, string) consumer.Settings {
			return consumer.Settings{Session: time.Minute, Heartbeat: time.Second}
		},
	}
	w.core = group.New(&w.cfg, w.Split())
	w.st = group.Step{Now: time.UnixMicro(1e15), State: group.NewState(), Image: image.New()}
	w.slow, w.kind = w.one(3), pick(w, "consumer", "consumer", "consumer", "connect")
	w.emit("CONFIG (times are microseconds)", 0, nil, w.cfg.Classic)
	for range 1 + w.IntN(4) {
		w.clients = append(w.clients, &client{instance: pick(w, nil, nil, nil, new("i0"), new("i1"), new("i2"))})
	}
	for range 40 {
		w.event()
	}
	w.flush()
	w.sure = true
	w.pass(2 * time.Hour)
	if d := w.observe(); len(d.Members) > 0 {
		panic("members never expire")
	}
	s := fmt.Sprint("idle ", w.core.Next().IsZero(), " rebalances ", w.core.Stats().Rebalances)
	w.emit("END", 0, []byte(s), s)
}
