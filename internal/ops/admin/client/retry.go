package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

// How long a request is retried. default.api.timeout.ms replaces the last, and limits the others.
const (
	retryBackoff     = 75 * time.Millisecond
	reconnectTimeout = 1500 * time.Millisecond // Apache Kafka's tools wait a minute; a person wants to know at once
	failoverTimeout  = 30 * time.Second
)

// retryLimit is the table of retries: how long a request is repeated after a failure or an error code, or 0 for not at all.
func (c *Client) retryLimit(node int32, key kmsg.Key, err error) time.Duration {
	failover := c.Props.Duration("default.api.timeout.ms", failoverTimeout)
	switch served := c.waits.served.Load(); {
	case err == nil, IsRejection(err), node >= 0 && isDropout(err),
		!served && isUnreachable(err) && (len(c.seeds) == 1 || errors.As(err, new(noServerError))):
		return 0
	case node == Routed && isCoordinatorChange(err),
		// A new leader knows its end only when its followers have fetched.
		node == Routed && key == kmsg.ListOffsets && errors.Is(err, kerr.OffsetNotAvailable),
		// The library does not follow this request's leader, and nothing has been sent.
		node == Routed && key == kmsg.WriteTxnMarkers && isUnreachable(err),
		key == kmsg.InitProducerID && errors.Is(err, kerr.ConcurrentTransactions),               // until the markers of the abort are written
		node == Routed && served && isBootstrapDown(err) && !errors.As(err, new(noServerError)): // its roles will move to other nodes
		return failover
	case !served && errors.Is(err, io.EOF): // probably the wrong security.protocol
		return min(retryBackoff, failover)
	case isConnectionError(err), errors.As(err, new(wrongNodeError)),
		node == Routed && (errors.Is(err, kerr.NotController) || errors.Is(err, errNoController) || c.isUnlisted(err)):
		return min(reconnectTimeout, failover)
	}
	return 0
}

// alreadyDone returns the errors that a change gets when it is sent a second time. Other repeatable changes are idempotent.
func alreadyDone(key kmsg.Key) []error {
	return map[kmsg.Key][]error{
		kmsg.CreateTopics:              {kerr.TopicAlreadyExists},
		kmsg.CreatePartitions:          {kerr.InvalidPartitions},
		kmsg.DeleteTopics:              {kerr.UnknownTopicOrPartition, kerr.UnknownTopicID},
		kmsg.AlterPartitionAssignments: {kerr.NoReassignmentInProgress},
		kmsg.DeleteGroups:              {kerr.GroupIDNotFound},
		kmsg.DeleteShareGroupOffsets:   {kerr.UnknownTopicOrPartition},
		kmsg.LeaveGroup:                {kerr.UnknownMemberID},
		kmsg.AlterUserSCRAMCredentials: {kerr.ResourceNotFound},
		kmsg.ExpireDelegationToken:     {kerr.DelegationTokenNotFound, kerr.DelegationTokenExpired},
		kmsg.UnregisterBroker:          {kerr.BrokerIDNotRegistered},
		kmsg.UnregisterController:      {kerr.ControllerIDNotRegistered},
		kmsg.AddRaftVoter:              {kerr.DuplicateVoter},
		kmsg.RemoveRaftVoter:           {kerr.VoterNotFound},
	}[key]
}

// isRepeatable is false for a change that would succeed twice. A second marker would end the next transaction.
func isRepeatable(key kmsg.Key) bool {
	return key != kmsg.CreateDelegationToken && key != kmsg.WriteTxnMarkers
}

// libraryRetries lets the library follow leaders that move, but never repeat a change that a Delivery must know about.
func libraryRetries(limit time.Duration) kgo.Opt {
	return kgo.RetryTimeoutFn(func(key int16) time.Duration {
		if alreadyDone(kmsg.Key(key)) != nil || !isRepeatable(kmsg.Key(key)) {
			return time.Nanosecond // 0 means no limit
		}
		return limit
	})
}

// retry repeats attempt as retryLimit allows, and returns its last results with typed errors.
func (c *Client) retry(ctx context.Context, call string, node int32, req kmsg.Request, attempt func() []kgo.ResponseShard) ([]kgo.ResponseShard, Delivery) {
	delivery, start, sentBefore := Delivery{key: kmsg.Key(req.Key())}, time.Now(), c.ChangesSent()
	wasSent := func() bool { return changesCluster(delivery.key) && c.ChangesSent() > sentBefore }
	since := map[time.Duration]time.Time{} // each limit counts from the first failure that it applies to
	c.noteTopics(req)
	c.rights.askForOperations(req)
	shards := attempt()
	for ctx.Err() == nil {
		limit, cause := c.findRetry(node, delivery.key, shards)
		since[limit] = cmp.Or(since[limit], time.Now())
		// After a long silence, a retry is worth the wait only if it can go elsewhere.
		hopeless := isTimeout(cause) && time.Since(start) > c.Props.Duration("default.api.timeout.ms", apiTimeout) &&
			!wasSent() && (node >= 0 || !c.waits.served.Load())
		if time.Since(since[limit]) >= limit || hopeless || wasSent() && isConnectionError(cause) && !isRepeatable(delivery.key) {
			break
		}
		if time.Since(start) >= hintDelay && isCoordinatorChange(cause) {
			c.waits.hint("waiting for a coordinator (%v)%s", c.Explain(call, cause), c.waits.referToDoctor("shows why"))
		} else if time.Since(start) >= hintDelay {
			c.waits.hint("retrying a %s request (%v)%s", delivery.key.Name(), cause, c.waits.referToDoctor("shows why"))
		}
		if wasSent() && isTimeout(cause) {
			c.waits.hint("sending the %s request again (%v); the first attempt may also take effect", delivery.key.Name(), cause)
		}
		refreshMetadata(Library(c))
		clock.Sleep(ctx, clock.System{}, retryBackoff)
		delivery.Repeated = wasSent()
		// An attempt says less than the one before if the deadline has cut it short, or its broker has been fenced meanwhile.
		next := attempt()
		if errors.Is(ctx.Err(), context.DeadlineExceeded) || node >= 0 && c.isUnlisted(next[0].Err) {
			break
		}
		shards = next
	}
	for i := range shards {
		if shards[i].Err == nil {
			c.rights.record(req, shards[i].Resp)
		}
		shards[i].Err = c.explainAttempt(ctx, call, req, shards[i].Err, wasSent())
	}
	return shards, delivery
}

// findRetry returns the longest retryLimit of an attempt, and its cause.
func (c *Client) findRetry(node int32, key kmsg.Key, shards []kgo.ResponseShard) (limit time.Duration, cause error) {
	consider := func(err error) {
		if l := c.retryLimit(node, key, err); l > limit {
			limit, cause = l, err
		}
	}
	for _, shard := range shards {
		if consider(shard.Err); shard.Err == nil && node == Routed && key != kmsg.Metadata && key != kmsg.DescribeConfigs {
			eachErrorCode(reflect.ValueOf(shard.Resp).Elem(), 2, func(err *Error) { consider(err) }) // those two are large, and have no code to retry
		}
	}
	return limit, cause
}

// eachErrorCode visits the errors of a response and of its lists, down to a depth. Responses have no common type for them.
// It returns the number of codes, zeros included.
func eachErrorCode(v reflect.Value, depth int, visit func(*Error)) (codes int) {
	if v.FieldByName("ErrorCode").IsValid() {
		codes++
	}
	if err, ok := errors.AsType[*Error](Refused(errorFields(v))); ok {
		visit(err)
	}
	for _, list := range v.Fields() {
		if depth > 0 && list.Kind() == reflect.Slice && list.Type().Elem().Kind() == reflect.Struct {
			for i := range list.Len() {
				codes += eachErrorCode(list.Index(i), depth-1, visit)
			}
		}
	}
	return codes
}

func hasErrorCode(resp kmsg.Response, codes ...error) (found bool) {
	eachErrorCode(reflect.ValueOf(resp).Elem(), 2, func(err *Error) { found = found || slices.ContainsFunc(codes, err.Is) })
	return found
}

func errorFields(v reflect.Value) (code int16, message *string) {
	if f := v.FieldByName("ErrorCode"); f.IsValid() {
		code = int16(f.Int())
	}
	if f := v.FieldByName("ErrorMessage"); f.IsValid() {
		message, _ = f.Interface().(*string)
	}
	return code, message
}

// isUnlisted reports whether a broker has left the metadata. The library does not export that error, but returns it for id -1.
func (c *Client) isUnlisted(err error) bool {
	_, unlisted := Library(c).Broker(-1).Request(c.Context(), VersionsRequest())
	return errors.Is(err, unlisted)
}

func isCoordinatorChange(err error) bool {
	return errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.NotCoordinator)
}

func isConnectionError(err error) bool {
	return errors.As(err, new(net.Error)) || errors.As(err, new(*kgo.ErrFirstReadEOF)) || kgo.IsRetryableBrokerErr(err)
}

func isTimeout(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}

// isUnreachable reports whether a dial has failed at once, as with a refused connection or an unknown host.
func isUnreachable(err error) bool {
	dial, ok := errors.AsType[*net.OpError](err)
	return ok && dial.Op == "dial" && !dial.Timeout()
}
