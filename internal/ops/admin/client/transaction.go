package client

import (
	"context"
	"errors"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ChangeTransaction sends a change that would take effect twice to the coordinator of a transactional id. Before each
// repeat it asks isDone, and stops if that returns true or an error. mayBeApplied says that an earlier attempt has an
// unknown outcome.
func (c *Client) ChangeTransaction(
	ctx context.Context, call, id string, req kmsg.Request, isDone func(mayBeApplied bool) (bool, error),
) error {
	wasSent, mayBeApplied := false, false
	attempt := func() error {
		if wasSent {
			done, err := isDone(mayBeApplied)
			if done || err != nil {
				return err
			}
		}
		at, err := c.Coordinator(ctx, TransactionCoordinator, id)
		if err != nil {
			return err
		}
		sentBefore := c.ChangesSent()
		resp, err := c.route(ctx, at.NodeID, req) // the library would repeat a request that it has routed itself
		if err == nil {
			err = Refused(errorFields(reflect.ValueOf(resp).Elem()))
		}
		if c.ChangesSent() > sentBefore {
			isPutOff := errors.Is(err, kerr.ConcurrentTransactions) || errors.Is(err, kerr.CoordinatorLoadInProgress)
			wasSent, mayBeApplied = true, mayBeApplied || !isPutOff
		}
		return err
	}
	shards, _ := c.retry(ctx, call, Routed, req, func() []kgo.ResponseShard {
		return []kgo.ResponseShard{{Resp: req.ResponseKind(), Err: attempt()}}
	})
	return shards[0].Err
}
