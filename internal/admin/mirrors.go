package admin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/base/clock"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/survey"
)

// MirrorReader returns a reader of a cluster's mirrors that waits for slow brokers only so long.
func MirrorReader(c *client.Client, wait time.Duration) *survey.Reader {
	return survey.NewReader(MirrorOptions(c, wait))
}

// MirrorOptions returns the options of MirrorReader.
func MirrorOptions(c *client.Client, wait time.Duration) survey.Options {
	do := func(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
		call := kmsg.NameForKey(req.Key())
		if broker != survey.AnyBroker {
			return client.AskNode[kmsg.Response](ctx, c, call, broker, req)
		}
		return client.AskFirst[kmsg.Response](ctx, c, call, func() kmsg.Request {
			if describe, ok := req.(*kmsg.DescribeConfigsRequest); ok { // each attempt sets the version in its own copy
				return new(*describe)
			}
			return new(*req.(*kmsg.MetadataRequest))
		})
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
