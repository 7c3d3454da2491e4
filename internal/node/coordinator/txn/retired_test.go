package txn

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/storage/checkpoint"
)

func TestNewProducerReplacesARetiredID(t *testing.T) {
	c := New(&Config{MaxTimeout: time.Hour, AbortEvery: time.Second, Expiration: time.Hour, ExpireEvery: time.Hour})
	s := Step{Now: time.UnixMilli(1_800_000_000_000), State: NewState(), NewID: 7}
	initialize := func(was, want Identity) {
		t.Helper()
		r, is, err := c.Init(s, "id", 60_000, was)
		if s.State = s.State.Apply(r.Records); is != want {
			t.Errorf("%v got %v (%v), want %v", was, is, err, want)
		}
	}
	initialize(NoIdentity(), Identity{7, 0})
	s.RetiredBelow, s.NewID = 100, 100
	initialize(Identity{7, 0}, Identity{7, 1})
	initialize(NoIdentity(), Identity{100, 1}) // epoch 0 would tell Flink that the id was never used
	initialize(Identity{7, 1}, NoIdentity())
	s.NewID = 101
	initialize(NoIdentity(), Identity{100, 2})
}

// withOpenTransaction returns a core in which producer 7 has written to the topics a and b.
func withOpenTransaction(t *testing.T, version int16) (*Core, Step) {
	c := New(&Config{MaxTimeout: time.Hour, AbortEvery: time.Second, Expiration: time.Hour, ExpireEvery: time.Hour})
	s := Step{Now: time.UnixMilli(1_800_000_000_000), State: NewState(), NewID: 7, Level: version}
	r, _, _ := c.Init(s, "id", 60_000, NoIdentity())
	s.State = s.State.Apply(r.Records)
	r, err := c.Add(s, "id", 7, 0, []checkpoint.TopicPartition{{Topic: "a"}, {Topic: "b"}}, version)
	if err != nil {
		t.Fatal(err)
	}
	s.State, s.RetiredBelow, s.NewID = s.State.Apply(r.Records), 100, 100
	return c, s
}

func TestReplacedRetiredProducerIsFenced(t *testing.T) {
	for _, version := range []int16{0, 2} {
		c := New(&Config{MaxTimeout: time.Hour, AbortEvery: time.Second, Expiration: time.Hour, ExpireEvery: time.Hour})
		s := Step{Now: time.UnixMilli(1_800_000_000_000), State: NewState(), Level: version}
		for _, s.NewID = range []int64{7, 100} {
			s.RetiredBelow = s.NewID
			r, _, _ := c.Init(s, "id", 60_000, NoIdentity())
			s.State = s.State.Apply(r.Records)
		}
		for id, want := range map[int64]*kerr.Error{7: kerr.ProducerFenced, 101: kerr.InvalidProducerIDMapping} {
			_, added := c.Add(s, "id", id, 0, []checkpoint.TopicPartition{{Topic: "a"}}, version)
			_, verified := c.Verify(s, "id", id, 0, nil)
			_, _, ended := c.End(s, "id", Identity{id, 0}, true, version)
			if added != want || verified != want || ended != want {
				t.Errorf("version %d, producer %d: got %v, %v and %v, want %v", version, id, added, verified, ended, want)
			}
		}
	}
}

func TestTransactionDoesNotCommitAcrossAReversal(t *testing.T) {
	for _, version := range []int16{0, 2} {
		for _, x := range []struct {
			reversed string
			commit   bool
			want     *kerr.Error
			status   Status
		}{{"b", true, kerr.ProducerFenced, PrepareAbort}, {"b", false, nil, PrepareAbort}, {"other", true, nil, PrepareCommit}} {
			c, s := withOpenTransaction(t, version)
			s.Reversed = func(p checkpoint.TopicPartition, id int64) bool { return p.Topic == x.reversed && id == 7 }
			r, _, err := c.End(s, "id", Identity{7, 0}, x.commit, version)
			if got := s.State.Apply(r.Records).Txn("id").Status; err != x.want || got != x.status || len(r.Ended) != 1 {
				t.Errorf("version %d, %+v: got %v and %v", version, x, err, got)
			}
		}
	}
}
