package txnruntime

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/storage/checkpoint"
)

// step is a method of a core with its answer. A doubtful answer is a refusal that only the current coordinator
// may give.
type step[T any] func(m *member, s txn.Step) (r txn.Result, answer T, doubtful bool)

// outcome is the result of one step.
type outcome[T any] struct {
	answer   T
	wantsID  bool
	doubtful bool
	decider  *member
	err      error
}

// ask has the partition of a transactional id take a step and waits until all that
// the step has seen is committed. The step is taken once more, with a producer id,
// when it wants one.
func ask[T any](
	ctx context.Context, c *Coordinator, id, name string, timeout time.Duration, f step[T],
) (T, *kerr.Error) {
	part := c.Partition(id)
	o := submit(ctx, c, part, name, timeout, txn.NoProducerID, f)
	if o.err == nil && o.wantsID {
		fresh, failed := c.o.NewID(ctx)
		if failed != nil {
			return o.answer, kerr.CoordinatorLoadInProgress // Kafka's answer while it waits for a block of ids
		}
		o = submit(ctx, c, part, name, timeout, fresh, f)
	}
	if o.err == nil && o.doubtful {
		return o.answer, c.confirmLeadership(ctx, o.decider)
	}
	return o.answer, kindOf(o.err)
}

// getCommitTimeout returns how long a request waits for its commit. Clients have the same default request timeout as
// brokers, and kafka-python's producer does not survive its own, so the retriable error must come first.
func (c *Coordinator) getCommitTimeout() time.Duration { return c.o.Timeout - c.o.Timeout/6 }

// submit is one attempt of ask, with a producer id or NoProducerID.
func submit[T any](
	ctx context.Context, c *Coordinator, part int32, name string, timeout time.Duration, fresh int64, f step[T],
) outcome[T] {
	done := make(chan outcome[T], 1)
	c.rt.SubmitInline(part, name, func(m *member, v view) (result, error) {
		o := outcome[T]{decider: m}
		r := c.decide(m, v, fresh, func(s txn.Step) (r txn.Result) {
			r, o.answer, o.doubtful = f(m, s)
			o.wantsID, r.WantID = r.WantID, false // ask sees to it
			return r
		})
		r.Response = o
		return r, nil
	}, func(r any, err error) {
		o, _ := r.(outcome[T])
		o.err = err
		done <- o
	})
	select {
	case o := <-done: // on a broker that waits for nobody it is there already
		return o
	default:
	}
	late, stop := clock.After(c.o.Clock, timeout)
	defer stop()
	o, err := clock.Receive(ctx, c.o.Clock, done, late)
	switch {
	case errors.Is(err, clock.ErrLate):
		return outcome[T]{err: errNotCommitted}
	case err != nil:
		return outcome[T]{err: err}
	}
	return o
}

// identified is the answer to a producer.
type identified struct {
	is      txn.Identity
	aborted bool // by Init
	err     *kerr.Error
}

// first prefers the error of the log.
func first(log, own *kerr.Error) *kerr.Error {
	if log != nil {
		return log
	}
	return own
}

func (a identified) or(log *kerr.Error) (txn.Identity, *kerr.Error) {
	if err := first(log, a.err); err != nil {
		return txn.NoIdentity(), err
	}
	return a.is, nil
}

// Init answers InitProducerId for a transactional id.
func (c *Coordinator) Init(ctx context.Context, id string, timeoutMs int32, was txn.Identity) (txn.Identity, *kerr.Error) {
	timeout := c.getCommitTimeout()
	a, err := ask(ctx, c, id, "init", timeout, func(m *member, s txn.Step) (txn.Result, identified, bool) {
		if was == txn.NoIdentity() {
			if err := c.checkInitCommitted(m, s, id); err != nil {
				return txn.Result{}, identified{err: err}, false
			}
		}
		if err := m.admit(ctx, s, id, s.State.InitDemand(id)); err != nil {
			return txn.Result{}, identified{err: err}, false
		}
		r, is, err := m.core.Init(s, id, timeoutMs, was)
		return r, identified{is: is, err: err, aborted: len(r.Ended) > 0}, isDoubtful(s, id, was, err)
	})
	if notify, ok := ctx.Value(abortKey{}).(func()); ok && err == nil && a.aborted {
		notify()
	}
	return a.or(err)
}

// checkInitCommitted refuses a new producer while the last one's epoch awaits its commit. The request may be a repeat,
// which cannot be recognized, and its sender must be able to see the first one's effect before it fences anybody.
func (c *Coordinator) checkInitCommitted(m *member, s txn.Step, id string) *kerr.Error {
	latest := s.State.Txn(id)
	if latest == nil || latest.Status != txn.Empty {
		return nil
	}
	committed, err := c.rt.Committed(m.partition)
	if err != nil {
		return kindOf(err)
	}
	if t := committed.Txn(id); t == nil || t.ProducerID != latest.ProducerID || t.Epoch != latest.Epoch {
		return kerr.ConcurrentTransactions
	}
	return nil
}

type abortKey struct{}

// OnAbort makes Init call notify, before it returns, if it has aborted an open transaction.
func OnAbort(ctx context.Context, notify func()) context.Context {
	return context.WithValue(ctx, abortKey{}, notify)
}

// Add answers AddPartitionsToTxn. version is the client's transaction.version.
// It waits briefly for the previous transaction's markers, because some clients pause for seconds after a refusal.
func (c *Coordinator) Add(ctx context.Context, id string, producerID int64, epoch int16, partitions []checkpoint.TopicPartition, version int16) *kerr.Error {
	wait := c.o.EndingWait
	if version >= 2 { // such clients leave this request to the brokers
		wait = min(wait, maxSharedWait)
	}
	return c.add(ctx, id, txn.Identity{ProducerID: producerID, Epoch: epoch}, partitions, version, wait)
}

func (c *Coordinator) add(
	ctx context.Context, id string, producer txn.Identity, partitions []checkpoint.TopicPartition, version int16,
	wait time.Duration,
) *kerr.Error {
	if id == "" {
		return kerr.InvalidRequest
	}
	type answer struct {
		refused  *kerr.Error
		previous *ending
	}
	add := func(m *member, s txn.Step) (txn.Result, answer, bool) {
		if err := m.admit(ctx, s, id, s.State.AddDemand(id, partitions)); err != nil {
			return txn.Result{}, answer{refused: err}, false
		}
		r, err := m.core.Add(s, id, producer.ProducerID, producer.Epoch, partitions, version)
		doubtful := isAhead(s, id, producer, err) || version < 2 && isUnknown(err) // from 2 on, a broker asks
		return r, answer{refused: err, previous: m.endings[id]}, doubtful
	}
	a, err := ask(ctx, c, id, "add", c.getCommitTimeout(), add)
	if err == nil && a.previous != nil {
		ended := a.previous.wait(ctx, c.o.Clock, wait)
		if ended {
			a, err = ask(ctx, c, id, "add", c.getCommitTimeout(), add)
		}
	}
	return first(err, a.refused)
}

// Verify answers AddPartitionsToTxn that only asks; see txn.Core. Its caller confirms some refusals; see isUnknown.
func (c *Coordinator) Verify(ctx context.Context, id string, producerID int64, epoch int16, partitions []checkpoint.TopicPartition) ([]*kerr.Error, *kerr.Error) {
	if id == "" {
		return nil, kerr.InvalidRequest
	}
	type answer struct {
		rows []*kerr.Error
		err  *kerr.Error
	}
	producer := txn.Identity{ProducerID: producerID, Epoch: epoch}
	timeout := c.getCommitTimeout()
	a, err := ask(ctx, c, id, "verify", timeout, func(m *member, s txn.Step) (txn.Result, answer, bool) {
		rows, err := m.core.Verify(s, id, producerID, epoch, partitions)
		refusal := first(err, cmp.Or(rows...))
		return txn.Result{}, answer{rows, err}, isAhead(s, id, producer, refusal)
	})
	if err != nil {
		return nil, err
	}
	return a.rows, a.err
}

// End answers EndTxn. It waits for the outcome to be committed, not for the markers.
func (c *Coordinator) End(ctx context.Context, id string, was txn.Identity, commit bool, version int16) (txn.Identity, *kerr.Error) {
	if id == "" {
		return txn.NoIdentity(), kerr.InvalidRequest
	}
	c.lastEnd.Store(new(c.o.Clock.Now()))
	timeout := c.getCommitTimeout()
	a, err := ask(ctx, c, id, "end", timeout, func(m *member, s txn.Step) (txn.Result, identified, bool) {
		r, is, err := m.core.End(s, id, was, commit, version)
		refusesCommit := commit && err != nil && err != kerr.ConcurrentTransactions
		return r, identified{is: is, err: err}, refusesCommit || isDoubtful(s, id, was, err)
	})
	return a.or(err)
}

// HasActiveProducers reports whether a producer has ended a transaction here in the last minute.
func (c *Coordinator) HasActiveProducers() bool {
	last := c.lastEnd.Load()
	return last != nil && c.o.Clock.Now().Sub(*last) < time.Minute
}

// look asks a core for what is committed, and waits for no commit.
func look[T any](ctx context.Context, c *Coordinator, part int32, f func(m *member, s txn.Step) T) (T, *kerr.Error) {
	var out T
	if c.rt.ReadOnly(part, func(m *member, v view, _ *txn.State) { out = f(m, c.step(v, txn.NoProducerID)) }) {
		return out, nil
	}
	type answer struct {
		value T
		err   error
	}
	done := make(chan answer, 2)
	c.rt.SubmitInline(part, "look", func(m *member, v view) (result, error) {
		var a answer
		if v.State, a.err = c.rt.Committed(part); a.err == nil {
			a.value = f(m, c.step(v, txn.NoProducerID))
		}
		done <- a
		return result{}, nil
	}, func(_ any, err error) {
		if err != nil {
			done <- answer{err: err}
		}
	})
	a, err := clock.Receive(ctx, c.o.Clock, done, nil)
	if err != nil {
		return a.value, kerr.CoordinatorNotAvailable
	}
	return a.value, kindOf(a.err)
}

// Described is what is told of a transactional id. Of one whose outcome stands the
// partitions are those without a marker so far.
type Described struct {
	*txn.Txn
	Partitions []checkpoint.TopicPartition
}

// Describe tells of a transactional id.
func (c *Coordinator) Describe(ctx context.Context, id string) (Described, *kerr.Error) {
	if id == "" {
		return Described{}, kerr.InvalidRequest
	}
	d, err := look(ctx, c, c.Partition(id), func(m *member, s txn.Step) Described {
		t := s.State.Txn(id)
		if t == nil {
			return Described{}
		}
		return Described{t, m.core.Unmarked(t)}
	})
	if err == nil && d.Txn == nil {
		err = kerr.TransactionalIDNotFound
	}
	return d, err
}

// List tells of the transactional ids of this broker; a partition that is being
// loaded makes the whole list fail.
func (c *Coordinator) List(ctx context.Context, f *txn.Filter) ([]*txn.Txn, *kerr.Error) {
	ids, loading := c.rt.Readable()
	if loading > 0 {
		return nil, kerr.CoordinatorLoadInProgress
	}
	slices.Sort(ids)
	var out []*txn.Txn
	for _, id := range ids {
		some, err := look(ctx, c, id, func(m *member, s txn.Step) []*txn.Txn { return m.core.List(s, f) })
		if err != nil && err != kerr.NotCoordinator { // lost meanwhile: another broker tells of them
			return nil, err
		}
		out = append(out, some...)
	}
	return out, nil
}

// Summary is the transactional ids of this broker, for metrics.
type Summary struct {
	// Partitions of __transaction_state that this broker leads, and those of them
	// that are still being loaded.
	Partitions, Loading int
	IDs, Open, Marking  int      // transactional ids; those in a transaction; transactions that wait for markers
	Oldest              *txn.Txn // the transaction that has been open for longest, nil for none
	txn.Stats
}

// Summary asks every partition; it waits for no commit. What is not ours any more
// does not count.
func (c *Coordinator) Summary(ctx context.Context) Summary {
	var out Summary
	ids, loading := c.rt.Active()
	out.Partitions, out.Loading = len(ids)+loading, loading
	for _, id := range ids {
		one, err := look(ctx, c, id, func(m *member, s txn.Step) Summary {
			return Summary{IDs: s.State.Len(), Open: s.State.NumOpen(), Marking: m.core.Marking(), Oldest: s.State.Oldest(), Stats: m.core.Stats()}
		})
		if err != nil {
			continue
		}
		out.IDs, out.Open, out.Marking = out.IDs+one.IDs, out.Open+one.Open, out.Marking+one.Marking
		out.Commits, out.Aborts = out.Commits+one.Commits, out.Aborts+one.Aborts
		out.TimedOut, out.Expired, out.GivenUp = out.TimedOut+one.TimedOut, out.Expired+one.Expired, out.GivenUp+one.GivenUp
		if one.Oldest != nil && (out.Oldest == nil || one.Oldest.StartMs < out.Oldest.StartMs) {
			out.Oldest = one.Oldest
		}
	}
	return out
}
