package share

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/coordinator/sharestate"
)

var defaults = Limits{LockMs: 30_000, Deliveries: 5, Locks: 2000, Renew: true}

func loaded(t testing.TB, start int64, batches ...sharestate.Batch) *Partition {
	t.Helper()
	p, err := Load(sharestate.Result{StateEpoch: 3, StartOffset: start, Batches: batches}, 0)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// take acquires from a log without end whose batches have the given size.
func take(p *Partition, c Claim, batchSize int64, l Limits) []Acquired {
	for {
		first, last, ok := p.Next(&c, l)
		if !ok {
			return c.Acquired
		}
		var batches []Batch
		for o := first - first%batchSize; o <= last; o += batchSize {
			batches = append(batches, Batch{First: o, Last: o + batchSize - 1})
		}
		p.Acquire(&c, first, batches, l, 0)
	}
}

func mustAck(t testing.TB, p *Partition, first, last int64, l Limits, types ...int8) sharestate.Update {
	t.Helper()
	if _, err := p.Acknowledge("a", []Ack{{first, last, types}}, l, 0); err != nil {
		t.Fatal(err)
	}
	u := p.BeginWrite()
	p.ConfirmWrite()
	return u
}

func TestAcquireModes(t *testing.T) {
	for name, c := range map[string]struct {
		claim Claim
		batch int64
		want  []Acquired
	}{
		"to the end of a batch":   {Claim{Records: 15}, 10, []Acquired{{0, 19, 1}}},
		"exactly":                 {Claim{Records: 15, Exact: true}, 10, []Acquired{{0, 14, 1}}},
		"ranges end with batches": {Claim{Records: 50, RangeSize: 15}, 10, []Acquired{{0, 19, 1}, {20, 39, 1}, {40, 49, 1}}},
		"the lock limit, rounded": {Claim{Records: math.MaxInt32}, 300, []Acquired{{0, 2099, 1}}},
		"the lock limit, exactly": {Claim{Records: math.MaxInt32, Exact: true}, 300, []Acquired{{0, 1999, 1}}},
		"what can be stored":      {Claim{Records: 1}, 100_000, []Acquired{{0, maxInFlight - 1, 1}}},
	} {
		if got := take(loaded(t, 0), c.claim, c.batch, defaults); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// As in Apache Kafka 4.3.1, deliveries are halved from half the limit on, and the last one is of one record.
func TestRedeliveriesShrinkTowardsTheLimit(t *testing.T) {
	p, l := loaded(t, 0), Limits{LockMs: 1, Deliveries: 10, Locks: 512}
	var sizes []int64
	for p.Start() == 0 {
		got := take(p, Claim{Member: "a", Records: 512}, 512, l)
		sizes = append(sizes, got[0].Last+1)
		mustAck(t, p, 0, got[len(got)-1].Last, l, Release)
		p.Expire(l, maxPauseMs)
	}
	if want := []int64{512, 512, 512, 512, 512, 256, 128, 64, 32, 1}; !slices.Equal(sizes, want) {
		t.Errorf("deliveries of %v records, want %v", sizes, want)
	}
}

func TestWritesHoldOnlyWhatTheStartOffsetDoesNotCover(t *testing.T) {
	p := loaded(t, 0)
	take(p, Claim{Member: "a", Records: 30}, 10, defaults)
	want := sharestate.Update{StateEpoch: 3, DeliveryCompleteCount: 3, Batches: []sharestate.Batch{
		{First: 10, Last: 11, State: sharestate.Acknowledged, Count: 1},
		{First: 12, Last: 12, State: sharestate.Available, Count: 1},
		{First: 13, Last: 13, State: sharestate.Archived, Count: 1},
	}}
	if got := mustAck(t, p, 10, 13, defaults, Accept, Accept, Release, Reject); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	want = sharestate.Update{StateEpoch: 3, StartOffset: 12, DeliveryCompleteCount: 1}
	if got := mustAck(t, p, 0, 9, defaults, Accept); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestRefusedAcknowledgementsChangeNothing(t *testing.T) {
	p := loaded(t, 0)
	take(p, Claim{Member: "a", Records: 10}, 10, defaults)
	take(p, Claim{Member: "b", Records: 10}, 10, defaults)
	before, accept := slices.Clone(p.spans), []int8{Accept}
	for name, c := range map[string]struct {
		acks []Ack
		want error
	}{
		"reversed":         {[]Ack{{5, 4, accept}}, kerr.InvalidRequest},
		"overlapping":      {[]Ack{{0, 5, accept}, {4, 9, accept}}, kerr.InvalidRequest},
		"sharing an end":   {[]Ack{{0, 5, accept}, {5, 9, accept}}, kerr.InvalidRecordState},
		"no type":          {[]Ack{{0, 5, nil}}, kerr.InvalidRequest},
		"too few types":    {[]Ack{{0, 5, []int8{Accept, Accept}}}, kerr.InvalidRequest},
		"unknown type":     {[]Ack{{0, 5, []int8{5}}}, kerr.InvalidRequest},
		"unflagged renew":  {[]Ack{{0, 5, []int8{Renew}}}, kerr.InvalidRequest},
		"past the end":     {[]Ack{{0, 4, accept}, {5, math.MaxInt64, accept}}, kerr.InvalidRequest},
		"another member's": {[]Ack{{0, 4, accept}, {5, 10, accept}}, kerr.InvalidRecordState},
	} {
		err := Validate(c.acks, false)
		if err == nil {
			_, err = p.Acknowledge("a", c.acks, defaults, 0)
		}
		if !errors.Is(err, c.want) || p.NeedsWrite() || !slices.Equal(p.spans, before) {
			t.Errorf("%s: %v, want %v; spans %+v", name, err, c.want, p.spans)
		}
	}
	if _, err := p.Acknowledge("a", []Ack{{0, 0, []int8{Renew}}}, Limits{}, 0); !errors.Is(err, errNoRenewal) {
		t.Errorf("renewal that is disabled: %v", err)
	}
}

func TestAcknowledgementCanBeRepeatedUntilItIsStored(t *testing.T) {
	p := loaded(t, 0)
	take(p, Claim{Member: "a", Records: 10}, 10, defaults)
	try := func(member string, kind int8) error {
		_, err := p.Acknowledge(member, []Ack{{5, 9, []int8{kind}}}, defaults, 0)
		return err
	}
	if err := try("a", Accept); err != nil {
		t.Fatal(err)
	}
	p.BeginWrite()
	if same, other, foreign := try("a", Accept), try("a", Release), try("b", Accept); same != nil || other == nil || foreign == nil {
		t.Errorf("the same: %v, another type: %v, another member: %v", same, other, foreign)
	}
	if u := p.BeginWrite(); len(u.Batches) != 1 {
		t.Errorf("the failed write is not repeated: %+v", u)
	}
	if p.ConfirmWrite(); try("a", Accept) == nil {
		t.Error("a stored acknowledgement was taken again")
	}
}

func TestAlteredOffsetsAreRecognized(t *testing.T) {
	p := loaded(t, 10)
	for _, stored := range []sharestate.Result{{StateEpoch: 4, StartOffset: 10}, {StateEpoch: 3, StartOffset: 0}, {StateEpoch: 3, StartOffset: 11}} {
		if p.Continues(stored) {
			t.Errorf("%+v continues epoch 3 at offset 10", stored)
		}
	}
}

func TestInvalidStoredStateIsRefused(t *testing.T) {
	for _, batches := range [][]sharestate.Batch{{{First: 2, Last: 1}}, {{Last: 5}, {First: 5, Last: 6}}, {{State: 1}}, {{Last: math.MaxInt64}}} {
		if _, err := Load(sharestate.Result{Batches: batches}, 0); err == nil {
			t.Errorf("%+v was loaded", batches)
		}
	}
}

func BenchmarkAcquireAndAccept(b *testing.B) {
	p := loaded(b, 0)
	for b.Loop() {
		got := take(p, Claim{Member: "a", Records: 500}, 16, defaults)
		mustAck(b, p, got[0].First, got[0].Last, defaults, Accept)
	}
}

func TestSuspendedRecordsOutlastTheirLockAndSession(t *testing.T) {
	p, c := loaded(t, 0), Claim{Member: "a", Records: 10}
	c.Acquired = take(p, c, 10, defaults)
	p.Suspend(&c)
	p.ReleaseMember("a", defaults, 0)
	if p.Expire(defaults, defaults.LockMs); p.NeedsWrite() {
		t.Fatal("a delivery was counted")
	}
	p.Withdraw(&c)
	if again := take(p, Claim{Member: "a", Records: 10}, 10, defaults); !slices.Equal(again, c.Acquired) {
		t.Fatalf("after the withdrawal: %v, want %v", again, c.Acquired)
	}
	p.Suspend(&c)
	p.Resume(&c, defaults, 5)
	if early, due := p.Expire(defaults, defaults.LockMs), p.Expire(defaults, defaults.LockMs+5); early != 0 || due != 10 {
		t.Errorf("%d records expired early and %d in time", early, due)
	}
}
