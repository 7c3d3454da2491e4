// Package query sends the requests with which a part of a node reads from a broker as any client does: for offsets,
// records and the positions of groups. The broker may run Apache Kafka.
//
// Each function makes one attempt. Whom to ask and when to retry is up to the caller.
package query

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

// ErrIncomplete means that a response leaves out something that the request has named.
var ErrIncomplete = errors.New("the broker's response is incomplete")

// Client sends a request to one broker. The Do method of any connection is one.
type Client func(context.Context, kmsg.Request) (kmsg.Response, error)

// WithTimeout returns a client that limits the time of each request.
func (c Client) WithTimeout(on clock.Clock, timeout time.Duration) Client {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		ctx, cancel := clock.WithTimeout(ctx, on, timeout)
		defer cancel()
		return c(ctx, req)
	}
}

// Call sends a request whose response has the type R.
func Call[R kmsg.Response](ctx context.Context, c Client, req kmsg.Request) (R, error) {
	res, err := c(ctx, req)
	typed, ok := res.(R)
	if err == nil && !ok {
		err = fmt.Errorf("%s returned a %T", kmsg.NameForKey(req.Key()), res)
	}
	return typed, err
}

// ConfigValues returns the values that DescribeConfigs has for a resource. A hidden value is missing.
func ConfigValues(r kmsg.DescribeConfigsResponseResource) map[string]string {
	values := map[string]string{}
	for _, entry := range r.Configs {
		if entry.Value != nil {
			values[entry.Name] = *entry.Value
		}
	}
	return values
}
