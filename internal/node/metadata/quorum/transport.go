package quorum

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/kraft/rpc"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/network/peer"
)

// TransportOptions is what a Transport is made of.
type TransportOptions struct {
	NodeID    int32
	ClusterID string
	Book      *Book
	// Static are the ids of controller.quorum.voters; empty with dynamic voters.
	Static []int32
	// Bootstrap is controller.quorum.bootstrap.servers, host:port each, without this
	// node's own address.
	Bootstrap []string
	// Endpoints are this node's controller listeners; empty for a broker alone.
	Endpoints []kraft.Endpoint
	// RequestTimeout is controller.quorum.request.timeout.ms.
	RequestTimeout time.Duration
	// Contacts may be nil.
	Contacts Contacts
	// Security is that of the controller listener. Failures may be nil.
	Security peer.Security
	Failures *peer.Failures
	// Dial and Resolve are peer.Options'; nil: TCP and the system's.
	Dial   peer.DialFunc
	Clock  clock.Clock
	Logger *slog.Logger
}

// Transport carries the core's requests to the other nodes of the quorum.
// Fetches, which the leader may hold, have connections of their own: votes do not
// wait behind them.
type Transport struct {
	o    TransportOptions
	log  *metalog.Log
	life context.Context
	end  context.CancelFunc
	work clock.WaitGroup

	mu     sync.Mutex
	links  map[linkKey]*peer.Client
	next   int // of the bootstrap servers or static voters, for requests to anybody
	closed bool
	health health

	searched  map[int32]time.Time   // when each voter was last searched for (moved.go)
	expired   map[linkKey]time.Time // when each link to a bootstrap server was last dropped
	following atomic.Bool           // the last fetch succeeded

	lastFetched atomic.Pointer[time.Time] // when a fetch last succeeded, or nil
	pauses      pauseDetector
}

// linkKey names one connection: to a node, or to an address whose node is not known.
type linkKey struct {
	node    int32
	address string // set when node is None
	fetch   bool
}

// NewTransport makes a Transport; Bind completes it.
func NewTransport(o TransportOptions) *Transport {
	t := &Transport{o: o, links: map[linkKey]*peer.Client{}, searched: map[int32]time.Time{}, expired: map[linkKey]time.Time{}}
	t.life, t.end = context.WithCancel(context.Background())
	t.health.init(o.Clock.Now())
	return t
}

// Bind names the log that gets the answers; before the log is polled.
func (t *Transport) Bind(log *metalog.Log) {
	t.log = log
	t.o.Book.mu.Lock()
	t.o.Book.voters = func() kraft.VoterSet { set, _ := log.Voters(); return set }
	t.o.Book.mu.Unlock()
}

// Close ends all requests; none is answered any more.
func (t *Transport) Close() {
	t.mu.Lock()
	t.closed = true
	links := t.links
	t.links = map[linkKey]*peer.Client{}
	t.mu.Unlock()
	t.end()
	peer.CloseAll(links)
	t.work.Wait(t.o.Clock)
}

// Send implements metalog.Transport.
func (t *Transport) Send(s kraft.Send) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	t.work.Go(t.o.Clock, func() {
		body := t.ask(s)
		if t.life.Err() == nil {
			t.log.Response(kraft.Response{From: s.To, ID: s.ID, Body: body})
		}
	})
}

// ask sends one request and returns its answer, nil when none came.
func (t *Transport) ask(s kraft.Send) kraft.ResponseBody {
	k, ok := t.target(s)
	if !ok {
		t.failed(k, errors.New("no other node is named in the settings"))
		clock.Sleep(t.life, t.o.Clock, t.o.RequestTimeout)
		return nil
	}
	c := t.link(k)
	if c == nil {
		return nil
	}
	ctx, cancel := clock.WithTimeout(t.life, t.o.Clock, t.o.RequestTimeout)
	defer cancel()
	body, nodes, err := t.exchange(ctx, c, s.Body)
	if err == nil && k.node != kraft.None && fromAnotherNode(k.node, body) {
		c.Disconnect()
		err = errAnotherNode
	}
	for _, n := range nodes {
		t.o.Book.learn(n.ID, n.Host, n.Port)
	}
	if _, ok := s.Body.(kraft.FetchRequest); ok {
		r, ok := body.(kraft.FetchResponse)
		t.following.Store(ok && r.Code == kraft.OK)
		if ok && r.Code == kraft.OK {
			t.lastFetched.Store(new(t.o.Clock.Now()))
			t.pauses.noteMessage(t.o.Clock)
		}
		if ok {
			t.noteFetchResponse(k, r)
		}
		if ok && r.Code == kraft.OK && k.node == kraft.None { // only the leader responds with OK
			t.o.Book.noteReached(r.Leader.ID, k.address)
		}
	}
	wrong, _ := errors.AsType[*peer.Mismatch](err)
	switch {
	case err == nil:
		t.heard(k)
		if t.o.Contacts != nil {
			t.o.Contacts.ControllerResponded(k.node)
		}
	case errors.Is(err, errBrokerListener), wrong != nil && wrong.BrokerListener:
		t.brokerListener(k)
	case wrong != nil && wrong.Cluster != "":
		t.foreign(k, wrong.Cluster)
	default:
		t.failed(k, err)
	}
	if r, ok := body.(kraft.FetchResponse); ok && r.Code != kraft.OK {
		t.expire(k, c)
	}
	body = t.followMove(k, s, body, wrong != nil || errors.Is(err, errAnotherNode))
	if q, isVote := s.Body.(kraft.VoteRequest); isVote {
		t.noteVoteResponse(q.Voter, body)
	}
	return body
}

func (t *Transport) exchange(ctx context.Context, c *peer.Client, body kraft.RequestBody) (kraft.ResponseBody, []rpc.Node, error) {
	// A broker's listener serves Fetch too, but never Vote.
	if _, err := c.Version(ctx, int16(kmsg.Vote), 0); err != nil && peer.KindOf(err) == peer.UnsupportedVersion && c.Connected() {
		return nil, nil, errBrokerListener
	} else if err != nil {
		return nil, nil, err
	}
	v, err := c.Version(ctx, int16(rpc.KeyOf(body)), 0)
	if err != nil {
		return nil, nil, err
	}
	req, ok := rpc.EncodeRequest(body, t.o.ClusterID, v)
	if !ok {
		return t.replacePreVote(ctx, c, body.(kraft.VoteRequest))
	}
	res, err := c.Do(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	return rpc.DecodeResponse(res)
}

// replacePreVote responds for a voter from before KIP-996, which knows no pre-votes. A joining voter needs to know
// whether its epoch is later, and a fetch tells that.
func (t *Transport) replacePreVote(
	ctx context.Context, c *peer.Client, q kraft.VoteRequest,
) (kraft.ResponseBody, []rpc.Node, error) {
	body, nodes, err := t.exchange(ctx, c, kraft.FetchRequest{Replica: kraft.Replica{ID: kraft.None}, MaxBytes: 1})
	if err != nil {
		return nil, nil, err
	}
	head := body.(kraft.FetchResponse).Head
	if head.Code != kraft.NotLeader && head.Code != kraft.FencedLeaderEpoch {
		return nil, nil, fmt.Errorf("unexpected error code %d for a fetch in epoch 0", head.Code)
	}
	if head.Leader.Epoch <= q.Epoch {
		head.Leader = kraft.LeaderAndEpoch{ID: kraft.None, Epoch: q.Epoch}
	}
	return kraft.VoteResponse{Head: kraft.Head{Code: kraft.UnsupportedVersion, Leader: head.Leader}}, nodes, nil
}

// target finds where a request goes. Without a receiver it is the next of those
// that the settings name.
func (t *Transport) target(s kraft.Send) (linkKey, bool) {
	fetch := false
	switch s.Body.(type) {
	case kraft.FetchRequest, kraft.SnapshotRequest:
		fetch = true
	}
	if s.To != kraft.None {
		return linkKey{node: s.To, fetch: fetch}, true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.next++
	if n := len(t.o.Bootstrap); n > 0 {
		return linkKey{node: kraft.None, address: t.o.Bootstrap[t.next%n], fetch: fetch}, true
	}
	others := slices.DeleteFunc(slices.Clone(t.o.Static), func(id int32) bool { return id == t.o.NodeID })
	if n := len(others); n > 0 {
		return linkKey{node: others[t.next%n], fetch: fetch}, true
	}
	return linkKey{node: kraft.None}, false
}

func (t *Transport) link(k linkKey) *peer.Client {
	var answered *peer.Answered
	if k.node != kraft.None {
		answered = t.o.Book.Answered(k.node) // asks the log, whose lock comes before mu
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil
	}
	if c := t.links[k]; c != nil {
		return c
	}
	o := peer.Options{
		Node: k.node, ClientID: fmt.Sprintf("raft-client-%d", t.o.NodeID), Dial: t.o.Dial, DialTimeout: t.o.RequestTimeout,
		Cluster:   t.o.ClusterID,
		Addresses: func() []string { return []string{k.address} }, Clock: t.o.Clock, Logger: t.o.Logger,
		Security: t.o.Security,
		Failures: t.o.Failures,
	}
	if k.node != kraft.None {
		o.Addresses = func() []string { return t.o.Book.Addresses(k.node) }
		o.Answered = answered
		o.Gone = func() { t.log.Refused(k.node) }
	}
	c := peer.New(o)
	t.links[k] = c
	return c
}

// bootstrapLifetime is how long a connection to a bootstrap server is kept while it leads to no leader or voter.
const bootstrapLifetime = time.Second

// expire has the name of a bootstrap server resolved again from time to time. No id is expected there, so nothing else shows that
// the name has moved to another controller.
func (t *Transport) expire(k linkKey, c *peer.Client) {
	if k.node != kraft.None {
		return
	}
	t.mu.Lock()
	now := t.o.Clock.Now()
	due := now.Sub(t.expired[k]) >= bootstrapLifetime
	if due {
		t.expired[k] = now
	}
	t.mu.Unlock()
	if due {
		c.Disconnect()
	}
}
