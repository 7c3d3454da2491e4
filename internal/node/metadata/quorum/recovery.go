package quorum

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
)

// probe carries the remaining requests of q, then hands its reports to the controller.
func (n *Node) probe(p controller.Probe, q *logend.Query) {
	if n.o.AskBroker == nil {
		q.Handle(nil, errors.New("this controller has no connections to brokers"))
	}
	if req := q.Next(); req != nil {
		n.o.AskBroker(p.Broker, req, func(res kmsg.Response, err error) {
			q.Handle(res, err)
			n.probe(p, q)
		})
		return
	}
	report := func(s controller.Step) controller.Result { return n.o.Core.Probed(s, p, q.Reports()) }
	n.machine.Submit("Probed", n.write(report), func(_ any, err error) {
		if err != nil {
			n.o.Logger.Debug("log ends discarded; the next controller requests them again", "broker", p.Broker.ID, "err", err)
		}
	})
}

// awaitElections waits for the unclean elections that the core could not decide at once, which it marks as timed out, and clears
// the error of those that finish within the request's timeout.
func (n *Node) awaitElections(ctx context.Context, req *kmsg.ElectLeadersRequest, res *kmsg.ElectLeadersResponse) {
	ctx, cancel := clock.WithTimeout(ctx, n.o.Clock, min(time.Duration(req.TimeoutMillis)*time.Millisecond, maxElectionWait))
	defer cancel()
	decided := n.machine.Committed().Offset // older images may still show the previous leader
	for _, t := range res.Topics {
		for i := range t.Partitions {
			r := &t.Partitions[i]
			led := func(img *image.Image) bool {
				topic, ok := img.Topic(t.Topic)
				if !ok || img.Provenance.Offset < decided {
					return false
				}
				p, ok := topic.Partition(r.Partition)
				return ok && p.Leader != image.NoLeader
			}
			if r.ErrorCode == kerr.RequestTimedOut.Code && led(n.images.WaitFor(ctx, led)) {
				r.ErrorCode, r.ErrorMessage = 0, nil
			}
		}
	}
}

// maxElectionWait is short because other forwarded requests queue behind this one, yet outlasts the default session timeout.
const maxElectionWait = 15 * time.Second
