package quorum

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/controller"
)

// survey asks the remaining brokers for their replica sizes, one at a time. The plan is made where the last response
// arrives, outside the controller's goroutine.
func (n *Node) survey(s *controller.Survey, dirs map[int32]*kmsg.DescribeLogDirsResponse) {
	if len(dirs) == len(s.Brokers) {
		n.submitPlan(s, s.Plan(dirs), nil)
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
