package group

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
)

// TestClassicRules runs each block of scenario commands on a new coordinator. A line that starts with "given" is setup,
// and its output is omitted.
func TestClassicRules(t *testing.T) {
	datadriven.RunTest(t, "testdata/classic-rules", func(t *testing.T, d *datadriven.TestData) string {
		s := newSim()
		var out strings.Builder
		for line := range strings.SplitSeq(d.Input, "\n") {
			script, setup := strings.CutPrefix(line, "given ")
			if text := s.runScript(t, script); !setup {
				fmt.Fprintf(&out, "> %s\n%s", line, text)
			}
			if err := s.check(); err != nil {
				d.Fatalf(t, "after %q: %v", line, err)
			}
		}
		return out.String()
	})
}

// runScript runs commands that are separated by semicolons, and returns their responses and records.
func (s *sim) runScript(t *testing.T, script string) string {
	t.Helper()
	s.out.Reset()
	for line := range strings.SplitSeq(script, "; ") {
		cmd, cmdArgs, err := datadriven.ParseLine(line)
		if err != nil {
			t.Fatal(err)
		}
		if cmd == "max-size" {
			s.config.Classic.MaxSize = int(parse(t, &datadriven.TestData{CmdArgs: cmdArgs}).num("n", 0))
			continue
		}
		s.command(t, &datadriven.TestData{Pos: line, Cmd: cmd, CmdArgs: cmdArgs})
	}
	var out strings.Builder
	for line := range strings.Lines(s.out.String()) {
		if !strings.HasPrefix(line, "note:") && !strings.HasPrefix(line, "at +") && !strings.Contains(line, "waits for") {
			out.WriteString(line)
		}
	}
	return out.String()
}

func classicJoinRequest() *kmsg.JoinGroupRequest {
	return &kmsg.JoinGroupRequest{
		Version:                3,
		Group:                  "g",
		SessionTimeoutMillis:   10_000,
		RebalanceTimeoutMillis: 60_000,
		ProtocolType:           classic.Consumer,
		Protocols:              []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscribing("t")}},
	}
}

func replaceInstance(s *sim) Result {
	q := classicJoinRequest()
	q.Version, q.InstanceID = 9, new("i")
	return s.core.Join(s.now0(), q, classic.Client{}, s.waiter("a"))
}

func TestClassicOvertakenWriteChangesNothing(t *testing.T) {
	assign := func(s *sim) Result {
		q := &kmsg.SyncGroupRequest{Group: "g", MemberID: s.ids["a"], Generation: 1}
		return s.core.Sync(s.now0(), q, s.waiter("a"))
	}
	for _, c := range []struct {
		before    string
		write     func(*sim) Result
		meanwhile string
	}{
		{"sync b", assign, "leave b"},
		{"sync b", assign, "leave b; join a"},
		{"sync a", replaceInstance, "join c instance=i"},
		{"sync a", replaceInstance, "join c v=3"},
		{"sync a", replaceInstance, "leave b"},
		{"sync a", replaceInstance, "leave b; sync a"},
	} {
		for _, failed := range []*kerr.Error{nil, kerr.CoordinatorNotAvailable} {
			s := newSim()
			s.runScript(t, "join a instance=i; join b v=3; after 6s; "+c.before)
			write := c.write(s)
			s.runScript(t, c.meanwhile)
			want := s.runScript(t, "describe g")
			r := write.Then(s.now0(), failed)
			if got := s.runScript(t, "describe g"); got != want || len(r.Answers)+len(r.Records) > 0 {
				t.Errorf("%s, then outcome %v: %d responses, group\n%swant\n%s", c.meanwhile, failed, len(r.Answers), got, want)
			}
		}
	}
}

func TestClassicMemberExpiresAfterSlowReplacement(t *testing.T) {
	s := newSim()
	s.runScript(t, "join a instance=i; after 3s; sync a")
	write := replaceInstance(s)
	s.after(11 * time.Second)
	s.step(func(Step) Result { return write })
	if got := s.runScript(t, "after 10s; list"); !strings.Contains(got, "Empty") {
		t.Errorf("the member outlived its session: %s", got)
	}
}

func TestClassicMemberExpiresAfterLateCreation(t *testing.T) {
	s := newSim()
	create := s.core.Join(s.now0(), classicJoinRequest(), classic.Client{}, s.waiter("a"))
	s.step(func(Step) Result { return Result{Records: create.Records} })
	s.after(3 * time.Second)
	assign := s.core.Sync(s.now0(), &kmsg.SyncGroupRequest{Group: "g", MemberID: s.ids["a"], Generation: 1}, s.waiter("a"))
	s.after(11 * time.Second) // the session runs out while the sync is held
	s.step(func(st Step) Result { return create.Then(st, kerr.CoordinatorNotAvailable) })
	s.step(func(Step) Result { return assign })
	if got := s.runScript(t, "after 9s; list"); !strings.Contains(got, "Stable") {
		t.Fatalf("the member got no new session: %s", got)
	}
	if got := s.runScript(t, "after 1s; list"); !strings.Contains(got, "Empty") {
		t.Errorf("the member outlived its session: %s", got)
	}
}

// A new id has to fit a string of a record, however long the client id is.
func TestClassicLongClientID(t *testing.T) {
	s, q := newSim(), classicJoinRequest()
	q.Version = 4
	r := s.core.Join(s.now0(), q, classic.Client{ID: "a" + strings.Repeat("é", 16380)}, s.waiter("a"))
	if id := r.Answers[0].Response.(*kmsg.JoinGroupResponse).MemberID; len(id) != math.MaxInt16-1 || !utf8.ValidString(id) {
		t.Errorf("an id of %d bytes, valid UTF-8: %t", len(id), utf8.ValidString(id))
	}
}

func TestClassicLoadsRepeatedMemberOnce(t *testing.T) {
	s := newSim()
	s.runScript(t, "join a v=3; after 3s; sync a assign=(a:1)")
	want := s.runScript(t, "describe g")
	v := *s.state.Group("g")
	v.Members = append(v.Members[:1:1], v.Members[0])
	v.Members[1].Assignment = []byte("2")
	s.step(func(Step) Result {
		return Result{Records: []Record{{Producer: noProducer, Group: &GroupRecord{ID: "g", Value: &v}}}}
	})
	if got := s.runScript(t, "restart; describe g"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if err := s.core.soft.groups["g"].Valid(); err != nil {
		t.Error(err)
	}
}

// classicBench is a stable group whose writes succeed without being stored.
type classicBench struct {
	*sim
	members    []string
	generation int32
}

func newClassicBench(b *testing.B, size int) *classicBench {
	c := &classicBench{sim: newSim(), generation: 1}
	c.config.Classic.MaxSize = size
	admitted := func(r kmsg.Response) { c.members = append(c.members, r.(*kmsg.JoinGroupResponse).MemberID) }
	for range size {
		c.step(func(st Step) Result { return c.core.Join(st, classicJoinRequest(), classic.Client{}, admitted) })
	}
	c.after(6 * time.Second)
	c.syncAll(b)
	return c
}

func (c *classicBench) syncAll(b *testing.B) {
	q := &kmsg.SyncGroupRequest{Group: "g", Generation: c.generation}
	var r Result
	for i := len(c.members) - 1; i >= 0; i-- {
		q.MemberID = c.members[i]
		q.GroupAssignment = append(q.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: q.MemberID})
		r = c.core.Sync(c.now0(), q, func(kmsg.Response) {})
	}
	if r.Then == nil || len(r.Then(c.now0(), nil).Answers) != len(c.members) {
		b.Fatal("the group is not stable")
	}
}

func BenchmarkClassic(b *testing.B) {
	for _, size := range []int{10, 1000} {
		b.Run(fmt.Sprint("heartbeat/", size), func(b *testing.B) {
			c := newClassicBench(b, size)
			q := &kmsg.HeartbeatRequest{Group: "g", Generation: c.generation}
			for i := 0; b.Loop(); i++ {
				q.MemberID = c.members[i%size]
				r := c.core.Heartbeat(c.now0(), q, func(kmsg.Response) {})
				if code := r.Answers[0].Response.(*kmsg.HeartbeatResponse).ErrorCode; code != 0 {
					b.Fatal(errorName(code))
				}
			}
		})
		b.Run(fmt.Sprint("rebalance/", size), func(b *testing.B) {
			c, q := newClassicBench(b, size), classicJoinRequest()
			for b.Loop() {
				for _, q.MemberID = range c.members {
					c.core.Join(c.now0(), q, classic.Client{}, func(kmsg.Response) {})
				}
				c.generation++
				c.syncAll(b)
			}
		})
	}
}
