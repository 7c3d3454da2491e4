package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/checker"
	"weir/internal/addon/registry/require"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/replication/partition"
)

// errRegistryUnavailable has a code that all clients retry, knowing that nothing was written.
var errRegistryUnavailable = refuse(kerr.NotEnoughReplicas, "The batch has a schema id that cannot be looked up now")

// unansweredPatience is how long a batch with acks=0 waits for the registry: the clients' usual request timeout.
const unansweredPatience = 30 * time.Second

// confirmedRegistry is the registry as it was after a request arrived. All batches of the request share it.
type confirmedRegistry struct {
	state *registry.State // nil until a batch has needed it
	err   error
}

// appendChecked appends a batch if it has the schemas that its topic requires. Before it refuses an id, it catches up
// with the registry and inspects the batch again.
func (s *produceState) appendChecked(
	ctx context.Context, w *partitionWrite, request partition.AppendRequest,
) (partition.Appended, error) {
	requirement := &w.replica.Log().Config().Requirement
	if !requirement.Applies() {
		return w.replica.AppendAsLeader(request)
	}
	rule := checker.NewRule(w.topic.Name, *requirement)
	appended, err := s.appendInspected(w, request, rule)
	if !errors.Is(err, require.ErrDoubt) {
		return appended, err
	}
	if s.registry.err == nil {
		s.registry.state, s.registry.err = s.confirmRegistry(ctx)
	}
	if s.registry.err != nil {
		return partition.Appended{}, fmt.Errorf("%w: %s", errRegistryUnavailable, s.registry.err.Error())
	}
	if s.conn.Severed() { // the client's newer records may have been stored meanwhile
		return partition.Appended{}, kerr.RequestTimedOut
	}
	return s.appendInspected(w, request, rule)
}

// confirmRegistry is more patient with acks=0, because such a producer learns of no error and cannot retry.
func (s *produceState) confirmRegistry(ctx context.Context) (*registry.State, error) {
	if s.acks != partition.AcksNone {
		return s.handler.Schemas.Confirm(ctx)
	}
	deadline := s.handler.Clock.Now().Add(unansweredPatience)
	for {
		// The producer may close its connection right after its last request. Confirm has a timeout of its own.
		state, err := s.handler.Schemas.Confirm(context.WithoutCancel(ctx))
		if err == nil || ctx.Err() != nil || s.handler.Clock.Now().After(deadline) {
			return state, err
		}
	}
}

func (s *produceState) appendInspected(
	w *partitionWrite, request partition.AppendRequest, rule require.Rule,
) (appended partition.Appended, err error) {
	inspection := s.handler.Schemas.Begin(rule, s.registry.state)
	request.Inspector = inspection
	s.conn.Work(func() { appended, err = w.replica.AppendAsLeader(request) })
	if inspection.Offending == 0 && inspection.Unchecked == 0 && !inspection.HasDoubts() {
		return appended, err
	}
	_, isRefused := errors.AsType[*require.RefusedError](err)
	if isRefused || err == nil && !appended.Duplicate {
		s.handler.Schemas.Record(traffic.Offence{
			TopicID: w.topic.ID, Topic: w.topic.Name, Partition: w.part.Partition,
			Offset: appended.FirstOffset, IsRefused: isRefused,
			User: traffic.SanitizeName(s.conn.Principal().Name), ClientID: traffic.SanitizeName(s.call.ClientID()),
		}, inspection)
	}
	return appended, err
}
