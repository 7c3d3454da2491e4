package groupruntime

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/metadata/image"
)

const (
	classicProtocol = "classic"
	// longSession outlasts every test, so a member that is gone has been evicted.
	longSession = 30 * time.Minute
)

type fakeConn struct {
	life   context.Context
	cancel context.CancelFunc
	byPeer bool
}

func newFakeConn() *fakeConn {
	life, cancel := context.WithCancel(context.Background())
	return &fakeConn{life: life, cancel: cancel, byPeer: true}
}

func (c *fakeConn) OnClose(f func()) func() bool { return context.AfterFunc(c.life, f) }
func (c *fakeConn) ClosedByPeer() bool           { return c.byPeer }

func (c *fakeConn) close() {
	c.cancel()
	synctest.Wait()
}

// application is group g, whose members read topic t under one protocol.
type application struct {
	*rig
	disconnectTimeout atomic.Int64

	protocol     string
	protocolType string // of the classic protocol
	clients      []*client
}

type client struct {
	app      *application
	id       string
	instance *string
	epoch    int32
	conn     *fakeConn
	interval time.Duration // as the last response has set it
}

func inApplication(t *testing.T, protocol string, f func(a *application)) {
	inRig(t, func(r *rig) {
		r.consumers()
		r.groups.o.Config.Settings = func(*image.Image, string) consumer.Settings {
			return consumer.Settings{Session: longSession, Heartbeat: 5 * time.Second}
		}
		r.groups.o.Config.Streams = func(*image.Image, string) streams.Settings {
			return streams.Settings{MaxSize: 10, Session: longSession, Heartbeat: 5 * time.Second}
		}
		app := &application{rig: r, protocol: protocol, protocolType: classic.Consumer}
		app.disconnectTimeout.Store(int64(5 * time.Second))
		r.groups.o.DisconnectTimeout = func() time.Duration { return time.Duration(app.disconnectTimeout.Load()) }
		r.takeOver()
		f(app)
	})
}

// runUnderEachProtocol runs each case under the classic, consumer and streams protocols.
func runUnderEachProtocol(t *testing.T, cases map[string]func(a *application)) {
	for name, f := range cases {
		for _, protocol := range []string{classicProtocol, classic.Consumer, streams.Protocol} {
			t.Run(name+"/"+protocol, func(t *testing.T) { inApplication(t, protocol, f) })
		}
	}
}

// takeOver makes this broker the coordinator in a new epoch, which its image shows.
func (r *rig) takeOver() {
	r.lead(1)
	r.publishEpoch(r.epoch)
}

func (r *rig) wantNoError(code int16) {
	r.Helper()
	if err := kerr.ErrorForCode(code); err != nil {
		r.Fatal(err)
	}
}

func (a *application) newClient() *client {
	c := &client{app: a, conn: newFakeConn()}
	if a.protocol != classicProtocol {
		c.id = string(rune('a' + len(a.clients)))
	}
	a.clients = append([]*client{c}, a.clients...) // it joins first, which starts the rebalance
	return c
}

// addClient lets a dynamic member join.
func (a *application) addClient() *client {
	c := a.newClient()
	a.rebalance()
	return c
}

// rebalance assigns all partitions that the topic has now.
func (a *application) rebalance() {
	a.Helper()
	if a.protocol != classicProtocol {
		for _, c := range a.clients {
			c.beat()
		}
		return
	}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t"}}}
	topic, _ := a.groups.image().Topic("t")
	for p := range topic.Partitions() {
		assignment.Topics[0].Partitions = append(assignment.Topics[0].Partitions, p)
	}
	joins := map[*client]<-chan *kmsg.JoinGroupResponse{}
	for _, c := range a.clients {
		joins[c] = c.join()
	}
	for c, joined := range joins {
		res := <-joined
		a.wantNoError(res.ErrorCode)
		c.id, c.epoch = res.MemberID, res.Generation
		q := &kmsg.SyncGroupRequest{Group: "g", MemberID: c.id, InstanceID: c.instance, Generation: c.epoch}
		q.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{
			{MemberID: c.id, MemberAssignment: assignment.AppendTo(nil)},
		}
		later(func() kmsg.Response { return a.groups.Sync(c.context(), q) })
	}
}

func (c *client) context() context.Context { return WithConn(c.app.ctx, c.conn) }

func (c *client) join() <-chan *kmsg.JoinGroupResponse {
	q := joinRequest(c.id)
	q.InstanceID, q.ProtocolType = c.instance, c.app.protocolType
	q.SessionTimeoutMillis = int32(longSession.Milliseconds())
	q.RebalanceTimeoutMillis = q.SessionTimeoutMillis
	q.Protocols[0].Metadata = (&kmsg.ConsumerMemberMetadata{Topics: []string{"t"}}).AppendTo(nil)
	return later(func() *kmsg.JoinGroupResponse {
		return c.app.groups.Join(c.context(), q, classic.Client{}).(*kmsg.JoinGroupResponse)
	})
}

// beat sends a heartbeat, which must succeed. Under the newer protocols, it also joins and leaves.
func (c *client) beat() {
	a := c.app
	a.Helper()
	timeoutMs := int32(longSession.Milliseconds())
	switch a.protocol {
	case classicProtocol:
		q := &kmsg.HeartbeatRequest{Group: "g", MemberID: c.id, InstanceID: c.instance, Generation: c.epoch}
		a.wantNoError(a.groups.Heartbeat(c.context(), q).(*kmsg.HeartbeatResponse).ErrorCode)
	case classic.Consumer:
		res := a.groups.ConsumerHeartbeat(c.context(), &kmsg.ConsumerGroupHeartbeatRequest{
			Version: 1, Group: "g", MemberID: c.id, InstanceID: c.instance, MemberEpoch: c.epoch,
			RebalanceTimeoutMillis: timeoutMs, SubscribedTopicNames: []string{"t"},
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}, classic.Client{}).(*kmsg.ConsumerGroupHeartbeatResponse)
		a.wantNoError(res.ErrorCode)
		c.epoch, c.interval = res.MemberEpoch, time.Duration(res.HeartbeatIntervalMillis)*time.Millisecond
	default:
		none := []kmsg.TaskIDs{}
		q := &kmsg.StreamsGroupHeartbeatRequest{
			Group: "g", MemberID: c.id, InstanceID: c.instance, MemberEpoch: c.epoch,
			RebalanceTimeoutMillis: timeoutMs, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		}
		if c.epoch == 0 {
			q.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
				Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
					{SubtopologyID: "0", SourceTopics: []string{"t"}},
				},
			}
		}
		res, _ := a.groups.StreamsHeartbeat(c.context(), q, classic.Client{})
		a.wantNoError(res.ErrorCode)
		c.epoch, c.interval = res.MemberEpoch, time.Duration(res.HeartbeatIntervalMillis)*time.Millisecond
	}
	synctest.Wait()
}

// stop lets all members leave.
func (a *application) stop() {
	for _, c := range a.clients {
		if a.protocol == classicProtocol {
			a.groups.Leave(a.ctx, &kmsg.LeaveGroupRequest{Group: "g", MemberID: c.id})
			continue
		}
		c.epoch = -1
		c.beat()
	}
	a.clients = nil
}

func (c *client) commit(offsets ...int64) {
	c.app.Helper()
	q := commitRequest(offsets...)
	topic, _ := c.app.groups.image().Topic("t")
	q.Topics[0].TopicID = topic.ID
	q.MemberID, q.Generation = c.id, c.epoch
	c.app.wantNoError(c.app.groups.Commit(c.context(), q).Topics[0].Partitions[0].ErrorCode)
}

func (c *client) reconnect() {
	c.app.Helper()
	c.conn = newFakeConn()
	c.beat()
}

func (c *client) wantMember(want bool) {
	c.app.Helper()
	got, err := read(c.app.ctx, c.app.groups, 0, func(core *group.Core, s group.Step) bool {
		found, _ := core.FindConsumer(s.State, "g", c.id)
		return found
	})
	if err != nil || got != want {
		c.app.Fatalf("%s is a member: %t (%v), want %t\n%s", c.id, got, err, want, &c.app.text)
	}
}
