package liveness

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/node/metadata/detector"
)

// ProbeTimeout is when a probe gives up its connection. After a cut a new one is faster than TCP's retransmission.
const ProbeTimeout = 2 * time.Second

func (m *Monitor) probe(ctx context.Context, p detector.Probe) {
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, ProbeTimeout)
	defer cancel()
	outcome := detector.Responded
	switch res, err := m.o.Ask(ctx, p, probeRequest(p)); {
	case err != nil:
		m.o.Logger.Debug("probe failed", "node", p.ID, "role", p.Role, "err", err)
		outcome = detector.NoResponse
	case p.Identify:
		configs := res.(*kmsg.DescribeConfigsResponse)
		switch outcome = consentIn(configs); {
		case outcome == detector.OptedIn:
			m.o.Logger.Info("watching node for silence", "node", p.ID, "role", p.Role)
		case len(configs.Resources) > 0 && configs.Resources[0].ErrorCode == kerr.ClusterAuthorizationFailed.Code:
			m.o.Logger.Warn("node keeps Kafka's timeouts, because this node may not read its settings", "node", p.ID, "role", p.Role,
				"hint", "list this node's principal in super.users on every node, or allow it DESCRIBE_CONFIGS on the cluster")
		default:
			m.o.Logger.Info("node keeps Kafka's timeouts", "node", p.ID, "role", p.Role)
		}
	}
	m.mu.Lock()
	defer m.scheduleAndUnlock()
	m.core.Probed(m.nowMs(), p, outcome)
}

func probeRequest(p detector.Probe) kmsg.Request {
	if !p.Identify {
		return &kmsg.ApiVersionsRequest{Version: 2} // later versions report features, which takes the metadata log's lock
	}
	keys := []string{config.KeyFastDetection}
	if p.Role == detector.Broker {
		keys = append(keys, "broker.heartbeat.interval.ms", "broker.session.timeout.ms")
	}
	return &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		ResourceName: strconv.Itoa(int(p.ID)),
		ConfigNames:  keys,
	}}}
}

// consentIn reads from a node's settings whether it may be judged early. Fast detection must be on, and its file must
// set none of the timeouts that the probe asked for, because an operator who sets one wants it to apply. Apache Kafka
// omits the key or hides its value, and another node at the same address returns an error.
func consentIn(res *kmsg.DescribeConfigsResponse) detector.Outcome {
	type row = kmsg.DescribeConfigsResponseResourceConfig
	enabled := func(c row) bool {
		return c.Name == config.KeyFastDetection && c.Value != nil && config.IsTrue(*c.Value)
	}
	fixed := func(c row) bool {
		return c.Name != config.KeyFastDetection && c.Source == kmsg.ConfigSourceStaticBrokerConfig
	}
	for _, r := range res.Resources {
		if r.ErrorCode == 0 && slices.ContainsFunc(r.Configs, enabled) && !slices.ContainsFunc(r.Configs, fixed) {
			return detector.OptedIn
		}
	}
	return detector.OptedOut
}
