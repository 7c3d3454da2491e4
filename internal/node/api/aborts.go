package api

import (
	"hash/maphash"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
)

const (
	// manyAborts is the number of aborts in a row that rebalances and restarts no longer explain.
	manyAborts = 10
	// maxAbortingIDs bounds the memory of abortCounts. Beyond it, all counts restart.
	maxAbortingIDs = 10_000
)

var abortSeed = maphash.MakeSeed()

// abortCounts counts the transactions that each producer has aborted since its last commit.
type abortCounts struct {
	mu   sync.Mutex
	byID map[uint64]int // by hash, because transactional ids can be long
}

// record notes the end of a transaction, and returns the number of aborts in a row up to it.
func (a *abortCounts) record(id string, commit bool) int {
	key := maphash.String(abortSeed, id)
	a.mu.Lock()
	defer a.mu.Unlock()
	aborts := a.byID[key]
	if commit {
		delete(a.byID, key)
		return aborts
	}
	if a.byID == nil || len(a.byID) >= maxAbortingIDs {
		a.byID = map[uint64]int{}
	}
	a.byID[key] = aborts + 1
	return aborts + 1
}

// reportAborts names a producer that aborts every transaction, until it commits one.
func (t *Table) reportAborts(c *Call, req *kmsg.EndTxnRequest, res *kmsg.EndTxnResponse) {
	if res.ErrorCode != 0 || c.logger == nil {
		return
	}
	aborts := t.aborts.record(req.TransactionalID, req.Commit)
	if aborts < manyAborts {
		return
	}
	if req.Commit {
		notice.Forget(c.logger, notice.TransactionError, req.TransactionalID)
		return
	}
	notice.Remember(c.logger, notice.TransactionError, req.TransactionalID,
		"aborts_in_a_row", aborts, "client_id", c.shortClientID(), "host", c.Conn.Address())
}
