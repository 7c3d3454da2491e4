package quorum

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
)

// survey asks the remaining brokers for their replica sizes, one at a time. The plan is made where the last response
// arrives, outside the controller's goroutine.
func (n *Node) survey(s *controller.Survey, dirs map[int32]*kmsg.DescribeLogDirsResponse) {
	if len(dirs) == len(s.Brokers) {
		n.requestDirs(s, s.Plan(dirs), 0)
		return
	}
	if n.o.AskBroker == nil {
		n.submitPlan(s, controller.Schedule{}, errors.New("this controller has no connections to brokers"))
		return
	}
	broker, req := s.Brokers[len(dirs)], kmsg.NewPtrDescribeLogDirsRequest()
	req.Version = req.MaxVersion()
	n.o.AskBroker(broker, req, func(res kmsg.Response, err error) {
		if err == nil {
			dirs[broker.ID] = res.(*kmsg.DescribeLogDirsResponse)
			err = kerr.ErrorForCode(dirs[broker.ID].ErrorCode)
		}
		if err != nil {
			n.submitPlan(s, controller.Schedule{}, fmt.Errorf("broker %d: %w", broker.ID, err))
			return
		}
		n.survey(s, dirs)
	})
}

// requestDirs tells the brokers on which disks to create their new replicas, one at a time from the given request on.
func (n *Node) requestDirs(s *controller.Survey, out controller.Schedule, next int) {
	if next == len(out.DirRequests) {
		n.submitPlan(s, out, nil)
		return
	}
	r := out.DirRequests[next]
	// Only a broker that has described its disks can have one chosen.
	broker := s.Brokers[slices.IndexFunc(s.Brokers, func(b *image.Broker) bool { return b.ID == r.Broker })]
	n.o.AskBroker(broker, r.Request, func(res kmsg.Response, err error) {
		if err == nil {
			err = r.Check(res.(*kmsg.AlterReplicaLogDirsResponse))
		}
		if err != nil {
			out.Refuse(r, err)
		}
		n.requestDirs(s, out, next+1)
	})
}

func (n *Node) submitPlan(survey *controller.Survey, out controller.Schedule, failure error) {
	planned := func(s controller.Step) controller.Result { return n.o.Core.Planned(s, survey, out, failure) }
	n.machine.Submit("Planned", n.write(planned), func(_ any, err error) {
		if err != nil {
			n.o.Logger.Debug("balancing plan discarded; the next controller plans again", "err", err)
		}
	})
}

// driveBalancer follows each step of the controller.
func (n *Node) driveBalancer(r controller.Result) {
	n.balancer.Store(new(n.o.Core.BalancerStatus()))
	if r.Survey != nil {
		n.survey(r.Survey, map[int32]*kmsg.DescribeLogDirsResponse{})
	}
	if n.o.AskBroker != nil { // otherwise the survey says so
		for _, m := range r.Measurements {
			n.measure(m)
		}
	}
}

// measure reads the sizes of replicas that are being copied. The balancer asks again if that fails.
func (n *Node) measure(m controller.Measurement) {
	report := func(_ any, err error) {
		if err != nil {
			n.o.Logger.Debug("cannot read the progress of moves", "broker", m.Broker.ID, "err", err)
		}
	}
	n.o.AskBroker(m.Broker, m.Request, func(res kmsg.Response, err error) {
		if err != nil {
			report(nil, err)
			return
		}
		n.machine.Submit("Measured", n.write(func(s controller.Step) controller.Result {
			return n.o.Core.Measured(s, m, res.(*kmsg.DescribeLogDirsResponse))
		}), report)
	})
}

// BalancerStatus returns the progress of automatic balancing; zero unless this is the active controller.
func (n *Node) BalancerStatus() controller.BalancerStatus {
	if s := n.balancer.Load(); s != nil && n.Active() {
		return *s
	}
	return controller.BalancerStatus{}
}
