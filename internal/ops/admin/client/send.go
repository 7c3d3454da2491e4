package client

import (
	"cmp"
	"context"
	"errors"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Send sends a request to the nodes that are responsible for it, with retries. An error code at the top of the response is
// returned as an *Error. call is the name that Apache Kafka's admin client reports a failure with, such as "listTopics".
func Send[R kmsg.Response](ctx context.Context, c *Client, call string, req kmsg.Request) (R, error) {
	return SendTo[R](ctx, c, call, Routed, req)
}

// SendTo is Send to a node id, or to AnyNode.
func SendTo[R kmsg.Response](ctx context.Context, c *Client, call string, node int32, req kmsg.Request) (R, error) {
	resp, _, err := Exchange[R](ctx, c, call, node, req)
	if err != nil {
		return resp, err
	}
	return resp, Refused(errorFields(reflect.ValueOf(resp).Elem()))
}

// SendWhole is SendTo for a request that fails if any of its parts does. It returns the first error code at any depth.
func SendWhole[R kmsg.Response](ctx context.Context, c *Client, call string, node int32, req kmsg.Request) (R, error) {
	resp, err := SendTo[R](ctx, c, call, node, req)
	if err == nil && eachErrorCode(reflect.ValueOf(resp).Elem(), 3, func(e *Error) { err = cmp.Or(err, error(e)) }) == 0 {
		err = errors.New("the response has no results")
	}
	return resp, err
}

// Exchange is SendTo that leaves all error codes to the caller. Changes that are not idempotent need its Delivery.
func Exchange[R kmsg.Response](ctx context.Context, c *Client, call string, node int32, req kmsg.Request) (R, Delivery, error) {
	mayBeRepeat := c.watchController(ctx, req)
	conn := c.WithinRights(requestorFunc(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return c.route(ctx, node, req)
	}))
	shards, delivery := c.retry(ctx, call, node, req, func() []kgo.ResponseShard {
		resp, err := conn.Request(ctx, req)
		return []kgo.ResponseShard{{Resp: resp, Err: err}}
	})
	resp, _ := shards[0].Resp.(R)
	delivery.Repeated = delivery.Repeated || shards[0].Err == nil && mayBeRepeat(resp)
	if shards[0].Err == nil && changesCluster(delivery.key) && hasErrorCode(resp, kerr.RequestTimedOut) {
		c.waits.hint("the change may still take effect, so check before you repeat it")
	}
	return resp, delivery, shards[0].Err
}

// SendSharded splits a request among the leaders, coordinators or brokers that it concerns, and returns the result of each.
func (c *Client) SendSharded(ctx context.Context, call string, req kmsg.Request) []kgo.ResponseShard {
	shards, _ := c.retry(ctx, call, Routed, req, func() []kgo.ResponseShard {
		if err := c.checkBootstrap(ctx); err != nil {
			return []kgo.ResponseShard{{Req: req, Err: err}}
		}
		switch req := req.(type) {
		case *kmsg.ListGroupsRequest:
			return c.sendToCoordinators(ctx, "__consumer_offsets", func() kmsg.Request { return new(*req) })
		case *kmsg.ListTransactionsRequest:
			return c.sendToCoordinators(ctx, "__transaction_state", func() kmsg.Request { return new(*req) })
		}
		return Library(c).RequestSharded(ctx, req)
	})
	return shards
}

// Change sends a change whose response has a single error code. See Delivery.Refused for wasNeeded.
func (c *Client) Change(ctx context.Context, call string, req kmsg.Request, wasNeeded bool) error {
	resp, delivery, err := Exchange[kmsg.Response](ctx, c, call, Routed, req)
	if err != nil {
		return err
	}
	code, message := errorFields(reflect.ValueOf(resp).Elem())
	return delivery.Refused(code, message, wasNeeded)
}

// Delivery says how a change has reached the cluster.
type Delivery struct {
	Repeated bool // an earlier attempt may have been applied
	key      kmsg.Key
}

// Refused returns the error for one result of a change. A repeated change that finds its work done has succeeded, but the same
// code comes back if there never was anything to do. So wasNeeded says whether the caller has seen that there was.
func (d Delivery) Refused(code int16, message *string, wasNeeded bool) error {
	err := Refused(code, message)
	for _, done := range alreadyDone(d.key) {
		switch {
		case !d.Repeated || !errors.Is(err, done):
		case wasNeeded:
			return nil
		default:
			return &Error{code, err.Error() + " (This is the response to a retry; the result of the first attempt is unknown.)"}
		}
	}
	return err
}
