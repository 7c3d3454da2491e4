package txnruntime

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/limit"
	"weir/internal/node/coordinator/txn"
)

// openLedger starts to count a partition in the node's limit. It is a posted write, because a program that serves only
// reads is activated too, but runs no write and is never told of its end.
func (m *member) openLedger(v view) (result, error) {
	m.ledger.Open()
	m.count(v.State)
	return result{}, nil
}

// count brings the node's limit up to date with the newest state.
func (m *member) count(s *txn.State) {
	m.newest = s
	m.ledger.Count(s.Bytes())
}

func (m *member) settleLedger(v view) (result, error) {
	m.ledger.Settle(v.Now)
	return result{}, nil
}

// admit refuses a client's request if the node's limit has no room for n more bytes of a transactional id. Every client
// retries the error after a pause.
func (m *member) admit(ctx context.Context, s txn.Step, id string, n int64) *kerr.Error {
	m.newest = s.State
	if client, ok := limit.ClientOf(ctx); ok && m.ledger.Admit(client, id, n, s.Now) != nil {
		return kerr.CoordinatorLoadInProgress
	}
	return nil
}
