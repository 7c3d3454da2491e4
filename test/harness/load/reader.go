package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Reader checks what one consumer, or all members of one group, get from the start of a topic on.
type Reader struct {
	load    *Load
	checker *checker
}

// NewReader returns a reader without a consumer, for tests that call Consume or Check themselves.
func (l *Load) NewReader(v View) *Reader { return &Reader{l, newChecker(l.history, v, nil)} }

// Follow starts a consumer that runs until the end of the test.
func (l *Load) Follow(v View, opts ...kgo.Opt) *Reader {
	r := l.NewReader(v)
	l.spawn(func() { l.failOn(r.Consume(l.t.Context(), opts...)) })
	return r
}

func (r *Reader) connect(more ...kgo.Opt) (*kgo.Client, error) {
	l, v := r.load, r.checker.view
	opts := []kgo.Opt{kgo.ConsumeTopics(cmp.Or(v.Copy, l.Topic)), kgo.FetchMaxWait(100 * time.Millisecond)}
	if l.hasTransactions() || v.Copy != "" {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if v.Group != "" {
		opts = append(opts, kgo.ConsumerGroup(v.Group))
	}
	if v.Client == nil {
		v.Client = l.Client
	}
	return kgo.NewClient(slices.Concat(opts, v.Client, more)...)
}

// Consume runs a consumer until ctx ends or it sees a violation. In a group, each call is a member.
func (r *Reader) Consume(ctx context.Context, opts ...kgo.Opt) error {
	client, err := r.connect(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	for err == nil && ctx.Err() == nil {
		err = r.Check(client.PollFetches(ctx))
	}
	return err
}

// Check returns the first violation in the result of a poll. Errors other than a truncated log show only as a lack of progress.
func (r *Reader) Check(fetches kgo.Fetches) error {
	for _, e := range fetches.Errors() {
		if _, lost := errors.AsType[*kgo.ErrDataLoss](e.Err); lost {
			return e.Err
		}
	}
	now := time.Now()
	for record := range fetches.RecordsAll() {
		var err error
		r.load.withLock(func() { err = r.checker.check(record, now) })
		if err != nil {
			return fmt.Errorf("offset %d of %s-%d: %w", record.Offset, record.Topic, record.Partition, err)
		}
	}
	return nil
}

// Report returns what the reader has got so far.
func (r *Reader) Report() Report {
	r.load.mu.Lock()
	defer r.load.mu.Unlock()
	report := r.checker.Report
	report.Next = slices.Clone(report.Next)
	return report
}

// AwaitAcked waits until the reader has got all that was acknowledged before the call.
func (r *Reader) AwaitAcked(t testing.TB) {
	t.Helper()
	want, v := r.load.Acked(), r.checker.view
	r.load.await(t, r.load.Patience, "delivery to "+cmp.Or(v.Group, v.Copy, "a consumer"), func() error { return r.checker.Next.Reaches(want) })
}

// Read checks a topic from its start until it has reached the given numbers.
func (l *Load) Read(ctx context.Context, v View, goal Counts) (Report, error) {
	r := &Reader{l, newChecker(l.history, v, goal)}
	err := r.readTo(ctx, nil)
	return r.Report(), err
}

func (r *Reader) readTo(ctx context.Context, ends Counts) error {
	client, err := r.connect(kgo.KeepControlRecords()) // a partition may end with a marker
	if err != nil {
		return err
	}
	defer client.Close()
	var last error
	for r.checker.checkEnd(ends) != nil {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return errors.Join(ctx.Err(), r.checker.checkEnd(ends), last)
		}
		if last = cmp.Or(fetches.Err(), last); last != nil && !r.load.RetryReads {
			return last
		}
		if err := r.Check(fetches); err != nil {
			return err
		}
	}
	return nil
}

// Verify checks the topic from its start to its present end, which must include all that was acknowledged or read before the call.
// The writers may still run.
func (l *Load) Verify(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), l.Patience)
	defer cancel()
	var goal, required Counts
	l.withLock(func() { goal, required = slices.Clone(l.history.required), slices.Clone(l.history.ends) })
	ends, err := l.listEnds(ctx, required)
	if err == nil {
		err = (&Reader{l, newChecker(l.history, View{}, goal)}).readTo(ctx, ends)
	}
	if err != nil {
		t.Fatalf("verifying %s: %v", l.Topic, err)
	}
}

// listEnds returns the last stable offsets, which must reach the required ones. Markers follow a commit's response, so with
// transactions that may take a moment.
func (l *Load) listEnds(ctx context.Context, required Counts) (Counts, error) {
	admin, err := kadm.NewOptClient(l.Client...)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	var last error
	for ; ctx.Err() == nil; sleep(ctx, backoff) {
		listed, err := admin.ListCommittedOffsets(ctx, l.Topic)
		ends := make(Counts, l.Partitions)
		for p := range l.Partitions {
			ends[p] = listed[l.Topic][p].Offset
		}
		err = errors.Join(err, listed.Error())
		if short := ends.Reaches(required); err == nil && short != nil {
			err = fmt.Errorf("%w: by their last stable offsets, %w", errLost, short)
		}
		if err == nil || !l.RetryReads && !l.hasTransactions() {
			return ends, err
		}
		if ctx.Err() == nil {
			last = err
		}
	}
	return nil, errors.Join(ctx.Err(), last)
}
