package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
)

// runUnderThrottle leaves a throttle behind that lets nothing pass, and then acts. The drained brokers must bring
// about the wanted state all the same. The throttle is removed afterwards.
func (w *World) runUnderThrottle(drained []int32, act func(), isDone func() bool, complaint string) {
	if w.set.Balance { // the balancer edits the throttles too
		act()
		return
	}
	w.setThrottle(true)
	w.pass(w.between(100, 400)) // in which throttled brokers would fall behind
	act()
	w.await(func() bool { return isDone() || w.isRightlyThrottled(drained) }, complaint+" under a throttle")
	if isDone() {
		w.count.ThrottledDrains++
	}
	w.setThrottle(false)
}

// isRightlyThrottled reports whether a running broker has to catch up for another reason than a drain.
func (w *World) isRightlyThrottled(drained []int32) bool {
	return slices.ContainsFunc(w.check.parts, func(t *truth) bool {
		lags := func(id int32) bool {
			return w.node(id).up && !slices.Contains(drained, id) && !slices.Contains(t.newest.ISR, id)
		}
		return t.newest.IsReassigning() || slices.ContainsFunc(t.newest.Replicas, lags)
	})
}

// setThrottle repeats its request until all replicas are throttled to a byte per second, or none is.
func (w *World) setThrottle(isOn bool) {
	deadline := w.clock.Now().Add(recoveryTimeout)
	for w.err == nil {
		req := w.buildThrottleRequest(isOn)
		if len(req.Resources) == 0 {
			return
		}
		if w.clock.Now().After(deadline) {
			w.fail("the controller does not store a throttle: %s", w.illness())
		}
		w.logger.Info("- operator", "throttle", isOn)
		w.askController(req)
		w.pass(requestMs * time.Millisecond)
	}
}

// buildThrottleRequest leaves out what the committed metadata has already.
func (w *World) buildThrottleRequest(isOn bool) *kmsg.IncrementalAlterConfigsRequest {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version = req.MaxVersion()
	add := func(kind int8, name, value string, keyOf func(balance.Side) string) {
		_, isSet := w.check.meta.image.Configs(kind, name)[keyOf(balance.LeaderSide)]
		isListed := slices.ContainsFunc(req.Resources, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
			return r.ResourceName == name
		})
		if isSet == isOn || isListed {
			return
		}
		r := kmsg.NewIncrementalAlterConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceType(kind), name
		for _, side := range []balance.Side{balance.LeaderSide, balance.FollowerSide} {
			c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
			c.Name, c.Op = keyOf(side), kmsg.IncrementalAlterConfigOpDelete
			if isOn {
				c.Op, c.Value = kmsg.IncrementalAlterConfigOpSet, &value
			}
			r.Configs = append(r.Configs, c)
		}
		req.Resources = append(req.Resources, r)
	}
	add(image.ResourceBroker, "", "1", balance.Side.RateKey)
	for _, t := range w.check.parts {
		add(image.ResourceTopic, t.topic, "*", balance.Side.ReplicasKey)
	}
	return req
}
