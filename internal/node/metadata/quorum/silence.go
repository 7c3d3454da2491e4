package quorum

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/kraft"
)

// Contacts is notified of signs of life from other nodes. Its methods must not block.
type Contacts interface {
	ControllerResponded(id int32)
	// HeartbeatArrived returns the function to call when the response is ready.
	HeartbeatArrived(broker int32) (completed func())
}

// noteHeartbeat notifies Contacts if req is a heartbeat of a running broker, rather than a report by its successor.
func (n *Node) noteHeartbeat(req kmsg.Request) (completed func()) {
	q, ok := req.(*kmsg.BrokerHeartbeatRequest)
	if !ok || n.o.Contacts == nil || q.WantFence && q.WantShutdown {
		return func() {}
	}
	return n.o.Contacts.HeartbeatArrived(q.BrokerID)
}

// LeaderChanged returns a channel that is closed when the leader changes or this node becomes the active controller.
func (n *Node) LeaderChanged() <-chan struct{} { return n.leaderChanged() }

// ReportSilence passes a verdict on the leader to the metadata log.
func (n *Node) ReportSilence(s kraft.Silence) { n.o.Log.ReportSilence(s) }

// FenceSilent submits verdicts on brokers to this node's controller. done is called once and must not block.
//
// The earlier records must be committed first. Without a majority, a fencing would take effect only after the outage,
// and move the leaders of a broker that is back.
func (n *Node) FenceSilent(brokers []controller.SilentBroker, done func(error)) {
	n.machine.Submit("FenceSilent", n.write(n.o.Core.ProbeMajority), func(_ any, err error) {
		if err != nil {
			done(err)
			return
		}
		n.submitFencing(brokers, done)
	})
}

func (n *Node) submitFencing(brokers []controller.SilentBroker, done func(error)) {
	count := countFenceable(n.images.Image(), brokers, func(b controller.SilentBroker) int32 { return b.ID })
	fence := func(s controller.Step) controller.Result { return n.o.Core.FenceSilent(s, brokers[:count]) }
	n.machine.Submit("FenceSilent", n.write(fence), func(_ any, err error) {
		if err != nil || count == len(brokers) {
			done(err)
			return
		}
		n.submitFencing(brokers[count:], done)
	})
}
