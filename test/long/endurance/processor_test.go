package endurance

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
)

// processor copies a sequence to another topic, in transactions that also commit its group's offsets. The audit of the output
// finds a record that is lost, repeated, or visible although its transaction was aborted.
type processor struct {
	site          *site
	input         *load.Load
	group, output string

	commits, aborts, failures atomic.Int64
}

// runMember processes records until ctx ends or a transaction fails. The next member with its id ends what it has left open.
func (p *processor) runMember(ctx context.Context, id string) error {
	session, err := kgo.NewGroupTransactSession(p.site.appOptions(append(memberOptions(p.group, p.input.Topic),
		kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Second), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)...)
	if err != nil {
		return err
	}
	defer session.Close()
	for ctx.Err() == nil {
		records := session.PollFetches(ctx).Records() // errors show as a lack of progress
		if len(records) == 0 {
			continue
		}
		switch committed, err := p.transact(session, records); {
		case err != nil: // faults cause these, and the audit shows whether they did harm
			p.failures.Add(1)
			return nil
		case committed:
			p.commits.Add(1)
		default:
			p.aborts.Add(1)
		}
		sleep(ctx, tick)
	}
	return nil
}

func (p *processor) transact(session *kgo.GroupTransactSession, records []*kgo.Record) (committed bool, err error) {
	ctx, cancel := context.WithTimeout(session.Client().Context(), 20*time.Second)
	defer cancel()
	if err := session.Begin(); err != nil {
		return false, err
	}
	commit := rand.IntN(5) > 0
	written := kgo.AbortingFirstErrPromise(session.Client())
	for _, r := range records {
		if !commit {
			r.Value = []byte("aborted")
		}
		session.Produce(ctx, &kgo.Record{Topic: p.output, Partition: r.Partition, Value: r.Value}, written.Promise())
	}
	if err := session.Client().Flush(ctx); err != nil {
		return false, err
	}
	if err := written.Err(); err != nil {
		return false, err
	}
	return session.End(ctx, kgo.TransactionEndTry(commit))
}
