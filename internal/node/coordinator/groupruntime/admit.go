package groupruntime

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
)

// scarcePercent is the use of the limit from which the coordinator leaves the rest to what clients ask for.
const scarcePercent = 80

// openLedger starts to count a partition in the node's limit. It is a posted write, because a program that serves only
// reads is activated too, but runs no write and is never told of its end.
func (m *member) openLedger(v groupView) (groupResult, error) {
	m.ledger.Open()
	m.count(v.State)
	return groupResult{}, nil
}

// count brings the node's limit up to date with the newest state.
func (m *member) count(s *group.State) {
	m.newest = s
	m.ledger.Count(m.core.Bytes(s))
}

func (m *member) settleLedger(v groupView) (groupResult, error) {
	m.ledger.Settle(v.Now)
	return groupResult{}, nil
}

// admit refuses a client's request if the node's limit has no room for what it would add to a group. Every client
// retries the error after a pause.
func (g *Groups) admit(ctx context.Context, m *member, v groupView, id string, q kmsg.Request) error {
	client, ok := limit.ClientOf(ctx)
	if !ok || g.o.Pool == nil {
		return nil
	}
	m.newest = v.State
	demand := m.core.Demand(g.step(v), id, q, client.ID)
	if m.ledger.Admit(client, id, demand, v.Now) == nil {
		return nil
	}
	if q.Key() == kmsg.SyncGroup.Int16() {
		return kerr.CoordinatorNotAvailable // Kafka never sends the other one here, so not all clients retry it
	}
	return kerr.CoordinatorLoadInProgress
}

// admitProducer refuses a transactional commit if the node has no room for its producer on the group's partition.
func (g *Groups) admitProducer(ctx context.Context, q *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	client, ok := limit.ClientOf(ctx)
	if !ok {
		return nil
	}
	r, err := g.rt.Replica(g.Partition(q.Group))
	if err != nil {
		return coordinator.KindOf(err)
	}
	if r.Log().Producers().ReserveID(func() limit.Client { return client }, q.ProducerID) != nil {
		return kerr.CoordinatorLoadInProgress
	}
	return nil
}

// admitShare is admit for a share group, whose steps have no request.
func (g *Groups) admitShare(ctx context.Context, id string, q kmsg.Request) admission {
	return func(m *member, v groupView) error { return g.admit(ctx, m, v, id, q) }
}

// admission decides whether a step is taken. A nil one always agrees.
type admission func(m *member, v groupView) error
