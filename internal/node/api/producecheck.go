package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/api/recordcheck"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/replication/partition"
)

// errCheckUnavailable has a code that all clients retry, knowing that nothing was written.
var errCheckUnavailable = refuse(kerr.NotEnoughReplicas, "The batch has a schema id that cannot be looked up now")

// unansweredPatience is how long a batch with acks=0 waits for the checker: the clients' usual request timeout.
const unansweredPatience = 30 * time.Second

// confirmedCheck is the result of a Confirm after a request arrived. All batches of the request share it.
type confirmedCheck struct {
	judge recordcheck.Judge // nil until a batch has needed it
	err   error
}

// appendChecked appends a batch if its records meet the topic's requirement. If the checker is in doubt, it has the
// checker catch up and inspect the batch again.
func (s *produceState) appendChecked(
	ctx context.Context, w *partitionWrite, request partition.AppendRequest,
) (partition.Appended, error) {
	requirement := &w.replica.Log().Config().Requirement
	if !requirement.Applies() {
		return w.replica.AppendAsLeader(request)
	}
	appended, err := s.appendInspected(w, request, requirement)
	if !errors.Is(err, batch.ErrDoubt) {
		return appended, err
	}
	if s.check.err == nil {
		s.check.judge, s.check.err = s.confirmChecker(ctx)
	}
	if s.check.err != nil {
		return partition.Appended{}, fmt.Errorf("%w: %s", errCheckUnavailable, s.check.err.Error())
	}
	if s.conn.Severed() { // the client's newer records may have been stored meanwhile
		return partition.Appended{}, kerr.RequestTimedOut
	}
	return s.appendInspected(w, request, requirement)
}

// confirmChecker is more patient with acks=0, because such a producer learns of no error and cannot retry.
func (s *produceState) confirmChecker(ctx context.Context) (recordcheck.Judge, error) {
	if s.acks != partition.AcksNone {
		return s.handler.Checker.Confirm(ctx)
	}
	deadline := s.handler.Clock.Now().Add(unansweredPatience)
	for {
		// The producer may close its connection right after its last request. Confirm has a timeout of its own.
		judge, err := s.handler.Checker.Confirm(context.WithoutCancel(ctx))
		if err == nil || ctx.Err() != nil || s.handler.Clock.Now().After(deadline) {
			return judge, err
		}
	}
}

func (s *produceState) appendInspected(
	w *partitionWrite, request partition.AppendRequest, requirement *config.Requirement,
) (appended partition.Appended, err error) {
	judge := s.check.judge
	if judge == nil {
		judge = s.handler.Checker
	}
	inspection := judge.Begin(w.topic.Name, *requirement)
	request.Inspector = inspection
	s.conn.Work(func() { appended, err = w.replica.AppendAsLeader(request) })
	if !inspection.HasFindings() {
		return appended, err
	}
	_, isRefused := errors.AsType[*batch.RefusedError](err)
	if isRefused || err == nil && !appended.Duplicate {
		inspection.Count(traffic.Offence{
			TopicID: w.topic.ID, Topic: w.topic.Name, Partition: w.part.Partition,
			Offset: appended.FirstOffset, IsRefused: isRefused,
			User: traffic.SanitizeName(s.conn.Principal().Name), ClientID: traffic.SanitizeName(s.call.ClientID()),
		})
	}
	return appended, err
}
