package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin/client"
)

// MirrorReader returns a reader of a cluster's mirrors that waits for slow brokers only so long.
func MirrorReader(c *client.Client, wait time.Duration) *survey.Reader {
	return survey.NewReader(MirrorOptions(c, wait))
}

// MirrorOptions returns the options of MirrorReader.
func MirrorOptions(c *client.Client, wait time.Duration) survey.Options {
	do := func(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
		if broker == survey.AnyBroker {
			broker = client.AnyNode
		}
		return client.SendTo[kmsg.Response](ctx, c, kmsg.NameForKey(req.Key()), broker, req)
	}
	timeout := c.Props.Duration("request.timeout.ms", 10*time.Second)
	return survey.Options{Do: do, Clock: clock.System{}, Timeout: timeout, Wait: wait}
}

// ReadMirrorState returns the stored links and mirrors. They are empty if the broker that responds cannot mirror.
func ReadMirrorState(ctx context.Context, c *client.Client) (mirror.Set, error) {
	state, err := MirrorReader(c, 0).State(ctx, survey.AnyBroker)
	if errors.Is(err, survey.ErrUnsupported) {
		err = nil
	}
	return state, err
}

// ReadMirrors returns those of some topics that are mirrors. It needs no right on the cluster, and leaves out the topics whose
// configs the client may not describe.
func ReadMirrors(ctx context.Context, c *client.Client, topics ...string) (map[string]*mirror.Summary, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	configs, err := c.TopicConfigs(ctx, client.AnyNode, topics, mirror.SummaryKey.Name())
	if configs == nil {
		return nil, err
	}
	return decodeReports(configs, mirror.SummaryKey)
}

// decodeReports returns the JSON values of a key, for the topics that have one.
func decodeReports[T any](configs map[string]client.ConfigValues, key meaning.Report[T]) (map[string]T, error) {
	reports := map[string]T{}
	for topic, values := range configs {
		if key.IsIn(values) {
			var report T
			if err := key.Read(values, &report); err != nil {
				return nil, fmt.Errorf("topic %s: %w", topic, err)
			}
			reports[topic] = report
		}
	}
	return reports, nil
}
