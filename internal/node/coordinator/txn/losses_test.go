package txn

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/storage/checkpoint"
)

// lossRig has producer 7 in a transaction on the topics a and b. A loss has retired the ids below 100.
type lossRig struct {
	*testing.T
	core    *Core
	step    Step
	version int16
}

func newLossRig(t *testing.T, version int16) *lossRig {
	c, s := withOpenTransaction(t, version)
	return &lossRig{t, c, s, version}
}

// finish commits a result and delivers its markers.
func (r *lossRig) finish(res Result, got, want *kerr.Error) {
	r.Helper()
	if !errors.Is(got, want) {
		r.Fatalf("version %d: got %v, want %v", r.version, got, want)
	}
	r.step.State = r.step.State.Apply(res.Records)
	r.core.Committed(&res)
	for _, e := range res.Ended {
		r.core.Begin(r.step, e)
		r.finish(r.core.Marked(r.step, e), nil, nil)
	}
}

func (r *lossRig) end(is Identity, commit bool, want *kerr.Error) Identity {
	r.Helper()
	res, next, err := r.core.End(r.step, "id", is, commit, r.version)
	r.finish(res, err, want)
	return next
}

func (r *lossRig) initialize(was Identity, want *kerr.Error) Identity {
	r.Helper()
	res, next, err := r.core.Init(r.step, "id", 60_000, was)
	r.finish(res, err, want)
	return next
}

func (r *lossRig) add(is Identity, topic string, want *kerr.Error) {
	r.Helper()
	res, err := r.core.Add(r.step, "id", is.ProducerID, is.Epoch, []checkpoint.TopicPartition{{Topic: topic}}, r.version)
	r.finish(res, err, want)
}

func TestProducerFromBeforeALossGoesOn(t *testing.T) {
	for _, version := range []int16{0, 2} {
		r, is := newLossRig(t, version), Identity{7, 0}
		r.end(is, true, nil)
		retried := r.end(is, true, nil)
		if version == 2 {
			is = retried
		}
		is = r.initialize(is, nil)
		r.add(is, "b", nil)
		r.end(is, true, nil)
	}
}

func TestNewProducerFencesOneThatTheCoordinatorForgot(t *testing.T) {
	r := newLossRig(t, 2)
	r.initialize(NoIdentity(), kerr.ConcurrentTransactions)
	if is := r.initialize(NoIdentity(), nil); is != (Identity{100, 1}) {
		t.Fatalf("got %v, want a new producer id", is)
	}
	r.initialize(Identity{7, 40}, kerr.ProducerFenced)
	r.end(Identity{7, 40}, false, kerr.ProducerFenced)
}

func TestOvertakenProducerIDIsReplacedWithoutAKnownLoss(t *testing.T) {
	r := newLossRig(t, 2)
	res, _, _ := r.core.End(r.step, "id", Identity{7, 0}, false, 2)
	r.step.State, r.step.NewID = r.step.State.Apply(res.Records), NoProducerID
	r.core.Begin(r.step, res.Ended[0])
	r.core.NoteOvertaken(res.Ended[0])
	if res := r.core.Marked(r.step, res.Ended[0]); !res.WantID || len(res.Records) > 0 {
		t.Fatalf("without a producer id at hand: %+v", res)
	}
	r.step.Now, r.step.NewID = r.core.Next(), 100
	r.finish(r.core.Due(r.step), nil, nil)
	if got := r.step.State.Txn("id"); got.Status != CompleteAbort || got.ProducerID != 100 {
		t.Errorf("got %+v", got)
	}
}

func TestHistoryJudgesAnOpenTransaction(t *testing.T) {
	state := func(status Status, epoch, version int16, topic string) *Txn {
		partitions := []checkpoint.TopicPartition{{Topic: topic}}
		return &Txn{ID: "id", ProducerID: 7, Status: status, Epoch: epoch, Version: version, Partitions: partitions}
	}
	complete, successor := state(CompleteCommit, 6, 2, "b"), &Txn{ProducerID: 100}
	for name, x := range map[string]struct {
		log  []*Txn
		want Verdict
	}{
		"another producer":              {[]*Txn{successor}, Unmentioned},
		"ongoing":                       {[]*Txn{state(Ongoing, 4, 2, "a")}, Running},
		"ongoing elsewhere":             {[]*Txn{state(Ongoing, 4, 2, "b")}, Unlisted},
		"its beginning is lost":         {[]*Txn{state(CompleteAbort, 4, 2, "b")}, Unlisted},
		"an abort in a shared epoch":    {[]*Txn{state(CompleteAbort, 4, 0, "b")}, Abandoned},
		"one epoch behind":              {[]*Txn{state(Ongoing, 3, 2, "b")}, Ending},
		"committed without it":          {[]*Txn{state(PrepareCommit, 5, 2, "b"), complete}, Committed},
		"the coordinator is behind":     {[]*Txn{state(Ongoing, 1, 2, "a")}, Abandoned},
		"markers are on their way":      {[]*Txn{state(PrepareCommit, 4, 0, "a")}, Ending},
		"committed":                     {[]*Txn{state(PrepareCommit, 5, 2, "a"), complete, successor}, Committed},
		"aborted before a commit":       {[]*Txn{state(PrepareAbort, 5, 2, "a"), state(PrepareCommit, 6, 2, "a"), complete}, Abandoned},
		"a commit in a shared epoch":    {[]*Txn{state(CompleteCommit, 4, 0, "b")}, Unlisted},
		"a commit of the next producer": {[]*Txn{state(PrepareCommit, 5, 0, "a"), complete}, Abandoned},
		"expired":                       {[]*Txn{state(Ongoing, 4, 2, "a"), nil}, Abandoned},
	} {
		h := NewHistory([]Identity{{7, 4}})
		for _, stored := range x.log {
			h.Add(Record{ID: "id", Txn: stored})
		}
		if got := h.Judge(Identity{7, 4}, checkpoint.TopicPartition{Topic: "a", Partition: 0}); got != x.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, x.want)
		}
	}
}
