package quorum

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/statemachine"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/network/peer"
)

// NotControllerError refuses what only the active controller may do. It is
// statemachine.ErrNotLeader for errors.Is. The text is Kafka's.
type NotControllerError struct{ Leader int32 } // kraft.None when unknown

func (e *NotControllerError) Error() string {
	if e.Leader == kraft.None {
		return "No controller appears to be active."
	}
	return fmt.Sprintf("The active controller appears to be node %d.", e.Leader)
}

// Is makes it a statemachine.ErrNotLeader.
func (*NotControllerError) Is(target error) bool { return target == statemachine.ErrNotLeader }

// lane is one connection to the active controller. A server executes the requests
// of a connection one after another, so what must not wait has its own lane, as
// with Kafka's NodeToControllerChannelManagers.
type lane uint8

const (
	heartbeats    lane = iota // registration and heartbeats
	partitions                // AlterPartition
	duties                    // directories, producer ids, registration of controllers
	confirmations             // Confirm
	catchUps                  // CatchUp, which outlasts the short timeouts that close Confirm's connection
	forwarding                // the first of the lanes for what clients wait for (forward.go)
)

func laneOf(req kmsg.Request) lane {
	switch req.(type) {
	case *kmsg.BrokerRegistrationRequest, *kmsg.BrokerHeartbeatRequest:
		return heartbeats
	case *kmsg.AlterPartitionRequest:
		return partitions
	case *kmsg.AllocateProducerIDsRequest, *kmsg.AssignReplicasToDirsRequest, *kmsg.ControllerRegistrationRequest:
		return duties
	}
	return forwarding
}

type controllerKey struct {
	node int32
	lane lane
}

// controllerLink is a connection, and the address that the voter set had for its node when it was made.
type controllerLink struct {
	*peer.Client
	stored string
}

// controllerClient is the connection to a controller for one kind of requests. It is replaced when the voter's address changes,
// since the old address may belong to another controller by now.
func (n *Node) controllerClient(node int32, l lane) *peer.Client {
	closeOld := func() {}
	defer func() { closeOld() }() // it waits, so the lock is released first
	n.peers.Lock()
	defer n.peers.Unlock()
	k := controllerKey{node, l}
	stored := n.o.Book.storedAddress(node)
	if old, ok := n.peers.m[k]; ok {
		if old.stored == stored || old.stored == "" || stored == "" {
			return old.Client
		}
		closeOld = old.Close
	}
	c := peer.New(peer.Options{
		Node: node, ClientID: strconv.Itoa(int(n.o.NodeID)), Dial: n.o.Dial, DialTimeout: n.o.RequestTimeout,
		Addresses: func() []string { return n.o.Book.Addresses(node) }, Answered: n.o.Book.Answered(node),
		Gone: func() { n.o.Log.Refused(node) }, Clock: n.o.Clock, Logger: n.o.Logger,
		Cluster:  n.o.ClusterID,
		Security: n.o.Security,
		Failures: n.o.Failures,
	})
	if n.peers.m == nil {
		n.peers.m = map[controllerKey]controllerLink{}
	}
	if n.peers.closed {
		c.Close()
	}
	n.peers.m[k] = controllerLink{c, stored}
	return c
}

// wasReplaced reports whether a request failed only because controllerClient replaced its connection.
func (n *Node) wasReplaced(err error) bool {
	n.peers.Lock()
	defer n.peers.Unlock()
	return peer.KindOf(err) == peer.ClientClosed && !n.peers.closed
}

func (n *Node) closePeers() {
	n.peers.Lock()
	n.peers.closed = true
	all := n.peers.m
	n.peers.m = nil // requests that still come get clients of their own, closed
	n.peers.Unlock()
	peer.CloseAll(all)
}

// Waits between attempts: the first is short, since a leader that stops says so
// before the next one leads.
const (
	retryFirst = 20 * time.Millisecond
	retryMost  = 500 * time.Millisecond
	// oldPatience is how long a forwarded request waits for its answer after another node
	// has become the leader.
	oldPatience = time.Second
)

// Do carries a request to the active controller, here or on another node, and
// waits for its committed answer. A controller that says that it is none any more,
// or whose connection ends, is asked again, or its successor, until ctx ends; so,
// as with Kafka's brokers, a request may be executed twice when its answer was
// lost. A forwarded request is never repeated because of another one.
//
// The error is a *peer.Error when the controller does not serve the request. Otherwise it
// wraps ErrTooLargeToForward, that of ctx, or that of a write that this node's controller refused.
func (n *Node) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	var last error
	hangUps := map[kraft.LeaderAndEpoch]int{}
	var retry backoff.Delay[time.Duration]
	for {
		changed := n.leaderChanged()
		asked := n.Leader()
		leader := asked.ID
		var res kmsg.Response
		var err error
		switch {
		case leader == n.o.NodeID && n.machine != nil: // leads; active or soon so
			if err = n.awaitActive(ctx); err == nil {
				res, err = n.local(ctx, req, false)
			}
		case leader == kraft.None:
			err = &NotControllerError{Leader: kraft.None}
		default:
			res, err = n.remote(ctx, leader, req)
			if err == nil && n.o.Contacts != nil {
				n.o.Contacts.ControllerResponded(leader)
			}
		}
		if err == nil && !notController(res) {
			n.o.PartitionLimit.recordCreator(ctx, req, res)
			return res, nil
		}
		if err == nil {
			err = &NotControllerError{Leader: leader}
		}
		if !again(err) && !n.wasReplaced(err) {
			return nil, err
		}
		if errors.Is(err, errHungUp) {
			if hangUps[asked]++; hangUps[asked] == maxHangUps {
				return nil, fmt.Errorf("giving up after %d attempts; the controller's log says why: %w", maxHangUps, err)
			}
		}
		if last = err; ctx.Err() != nil {
			return nil, fmt.Errorf("%w: %v", context.Cause(ctx), last)
		}
		n.pause(ctx, changed, leader, retry.Next(retryFirst, retryMost))
		if n.Leader() != asked { // a new leader refuses requests only until it is active
			retry.Reset()
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%w: %v", context.Cause(ctx), last)
		}
	}
}

// again tells whether another attempt may succeed.
func again(err error) bool {
	switch peer.KindOf(err) {
	case peer.UnsupportedVersion, peer.ClientClosed:
		return false
	case peer.TooLarge: // the node's own requests must get through, once the controller's limit is raised
		return !errors.Is(err, ErrTooLargeToForward)
	case 0:
		return errors.Is(err, statemachine.ErrNotLeader) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	}
	return true
}

// pause waits for another leader, or for a moment when there is one to ask.
func (n *Node) pause(ctx context.Context, changed <-chan struct{}, leader int32, d time.Duration) {
	if leader == kraft.None {
		clock.Wait(ctx, n.o.Clock, changed)
	} else {
		clock.WaitAtMost(ctx, n.o.Clock, changed, d)
	}
}

// awaitActive waits until this node, which leads, is the active controller.
func (n *Node) awaitActive(ctx context.Context) error {
	for {
		changed := n.leaderChanged()
		if n.Active() {
			return nil
		}
		if l := n.Leader().ID; l != n.o.NodeID {
			return &NotControllerError{Leader: l}
		}
		if !clock.Wait(ctx, n.o.Clock, changed) {
			return &NotControllerError{Leader: kraft.None}
		}
	}
}

// remote asks another node.
func (n *Node) remote(ctx context.Context, leader int32, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	clock.Go(n.o.Clock, func() { n.leaveOld(ctx, leader, laneOf(req), cancel) })
	if l := laneOf(req); l != forwarding {
		return n.controllerClient(leader, l).Do(ctx, req)
	}
	return n.forward(ctx, leader, req)
}

// leaveOld ends a request to a leader that has not answered although another one
// leads by now: a node that hangs answers never.
func (n *Node) leaveOld(ctx context.Context, leader int32, on lane, cancel context.CancelFunc) {
	for {
		changed := n.leaderChanged()
		if l := n.Leader().ID; l != leader && l != kraft.None {
			if on == forwarding { // the node's own requests are safe to repeat at once
				clock.Sleep(ctx, n.o.Clock, oldPatience)
			}
			cancel()
			return
		}
		if !clock.Wait(ctx, n.o.Clock, changed) {
			return
		}
	}
}

// notController tells whether an answer says that its sender is not the active controller.
func notController(res kmsg.Response) bool {
	is := kerr.NotController.Code
	switch r := res.(type) {
	case *kmsg.BrokerRegistrationResponse:
		return r.ErrorCode == is
	case *kmsg.BrokerHeartbeatResponse:
		return r.ErrorCode == is
	case *kmsg.AlterPartitionResponse:
		return r.ErrorCode == is
	case *kmsg.AllocateProducerIDsResponse:
		return r.ErrorCode == is
	case *kmsg.AssignReplicasToDirsResponse:
		return r.ErrorCode == is
	case *kmsg.ControllerRegistrationResponse:
		return r.ErrorCode == is
	case *kmsg.UnregisterBrokerResponse:
		return r.ErrorCode == is
	case *kmsg.UnregisterControllerResponse:
		return r.ErrorCode == is
	case *kmsg.UpdateFeaturesResponse:
		return r.ErrorCode == is
	case *kmsg.CreateTopicsResponse: // a broker's own, for an internal topic
		return len(r.Topics) > 0 && r.Topics[0].ErrorCode == is
	case *kmsg.DeleteTopicsResponse:
		return len(r.Topics) > 0 && r.Topics[0].ErrorCode == is
	}
	return false
}
