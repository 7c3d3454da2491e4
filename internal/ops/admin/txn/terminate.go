package txn

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// terminateTimeoutMs is the timeout of a producer that begins no transaction. Apache Kafka waits no longer than that
// for the commit, and refuses more than transaction.max.timeout.ms.
const terminateTimeoutMs = 5000

var errOutcomeUnknown = errors.New("the producer may have been fenced; " +
	"the request was not repeated, because that could fence its successor")

// idState is what a coordinator knows of a transactional id. Its State is empty if the id is unknown.
type idState = kmsg.DescribeTransactionsResponseTransactionState

// Terminate takes a transactional id over, as a new producer would: its coordinator aborts what is open and fences the
// old one.
func Terminate(ctx context.Context, c *client.Client, id string) error {
	err := takeOver(ctx, c, id, terminateTimeoutMs)
	if errors.Is(err, kerr.InvalidTransactionTimeout) { // the refusal has changed nothing
		return takeOver(ctx, c, id, 1)
	}
	return err
}

func takeOver(ctx context.Context, c *client.Client, id string, timeoutMs int32) error {
	before, err := Describe(ctx, c, []string{id})
	isHidden := errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.TransactionalIDAuthorizationFailed)
	if err != nil && !isHidden {
		return err
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &id, timeoutMs
	err = c.ChangeTransaction(ctx, "fenceProducer", id, req, func(mayBeApplied bool) (bool, error) {
		if isHidden {
			return false, refuseIf(mayBeApplied)
		}
		now, err := Describe(ctx, c, []string{id})
		switch {
		case err != nil:
			return false, err
		case awaitsFence(before[id], now[id]):
			return false, nil
		case now[id].State == "Empty": // only the start of a producer leaves this state
			return true, nil
		}
		// With transaction.version 2, a successor looks like the old producer after a few more transactions.
		return false, refuseIf(mayBeApplied)
	})
	if errors.Is(err, kerr.ConcurrentTransactions) {
		return fmt.Errorf("the coordinator has not finished ending the transaction: %w", err)
	}
	return err
}

func refuseIf(mayBeApplied bool) error {
	if mayBeApplied {
		return errOutcomeUnknown
	}
	return nil
}

// awaitsFence reports whether no producer has started between two states. The end of a transaction can raise the epoch
// by one, and its producer may then go on with that epoch.
func awaitsFence(before, now idState) bool {
	if before.State == "" || now.State == "" {
		return now.State == ""
	}
	lastEpoch := int(before.ProducerEpoch)
	if before.State == "Ongoing" || strings.HasSuffix(now.State, "Abort") {
		lastEpoch++
	}
	return now.ProducerID == before.ProducerID && int(now.ProducerEpoch) <= lastEpoch
}
