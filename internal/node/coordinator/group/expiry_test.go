package group

import (
	"cmp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// What one step of expiry has left over follows at once, but not when the step was
// refused: then the next check does it, or the refusals would follow one another
// without an end.
func TestExpiryRefused(t *testing.T) {
	for _, kind := range []string{"classic", "consumer"} {
		t.Run(kind, func(t *testing.T) {
			s := newSim()
			if kind == "consumer" {
				s.topic("t", 1)
				s.beat(args{kv: map[string]string{"topics": "t"}}, "a")
				s.beat(args{kv: map[string]string{"epoch": "-1"}}, "a")
			}
			var recs []Record
			for p := range int32(expireAtOnce + 1) {
				recs = append(recs, Record{Producer: noProducer, Delta: p, Offset: &OffsetRecord{
					Key: OffsetKey{"g", checkpoint.TopicPartition{Topic: "old", Partition: p}}, Value: &Offset{Offset: 1, LeaderEpoch: -1, CommitMs: s.now.UnixMilli(), ExpireMs: -1},
				}})
			}
			s.state = s.state.Apply(s.end, append(recs, Record{Producer: noProducer, Offset: &OffsetRecord{
				Key: OffsetKey{"h", checkpoint.TopicPartition{Topic: "old", Partition: 0}}, Value: &Offset{Offset: 1, LeaderEpoch: -1, CommitMs: s.now.UnixMilli(), ExpireMs: -1},
			}}))
			s.now = s.now.Add(s.config.Retention + time.Minute)
			s.core.scheduleExpiry(s.now.Add(-s.config.CheckEvery))
			r := s.core.Due(s.now0())
			if len(r.Records) < expireAtOnce {
				t.Fatalf("%d records of a step of expiry", len(r.Records))
			}
			if next := s.core.Next(); !next.Equal(s.now.Add(s.config.CheckEvery)) {
				t.Errorf("before the fate of the step is known the next is at %v, now is %v", next, s.now)
			}
			r.Then(s.now0(), kerr.CoordinatorNotAvailable)
			if next := s.core.Next(); !next.Equal(s.now.Add(s.config.CheckEvery)) {
				t.Errorf("after a refusal the next is at %v, now is %v", next, s.now)
			}
			r.Then(s.now0(), nil)
			if next := s.core.Next(); !next.Equal(s.now) {
				t.Errorf("after a success the next is at %v, now is %v", next, s.now)
			}
		})
	}
}

func TestOnlyUnusedPositionsExpireWithoutANotice(t *testing.T) {
	for offset, notices := range map[int64]int{1: 0, 2: 1} {
		s := newSim()
		s.topic("copy", 1)
		restored := hold.Positions{Topic: topicID(s.image, "copy"), Group: "g", Offsets: map[int32]int64{0: 1}}
		note := image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, restored.Key(5), new(hold.Value))
		d := image.NewDelta(s.image)
		if err := d.Replay(note); err != nil {
			t.Fatal(err)
		}
		s.image = d.Apply(s.image.Provenance)
		s.state = s.state.Apply(s.end, []Record{{Producer: noProducer, Offset: &OffsetRecord{
			Key: OffsetKey{"g", checkpoint.TopicPartition{Topic: "copy"}}, Value: &Offset{Offset: offset, ExpireMs: 1},
		}}})
		var r Result
		s.core.expireOffsetsOf(s.now0(), offsetOwner{id: "g", subscribed: func(string) bool { return false }}, &r)
		if len(r.Records) != 1 || len(r.expired) != notices {
			t.Errorf("offset %d expires with %d records and %d notices", offset, len(r.Records), len(r.expired))
		}
	}
}

func TestOffsetsExpireAfterAWarning(t *testing.T) {
	const day, week, ms = 24 * time.Hour, 7 * 24 * time.Hour, time.Millisecond
	for name, x := range map[string]struct {
		retention, age      time.Duration
		running, subscribed bool
		warns, expires      bool
	}{
		"over a day is left":         {age: 6*day - ms},
		"a day is left":              {age: 6 * day, warns: true},
		"a moment is left":           {age: week - ms, warns: true},
		"at the end":                 {age: week, expires: true},
		"the group runs":             {age: 6 * day, running: true},
		"the group reads the topic":  {age: 2 * week, running: true, subscribed: true},
		"early in a short retention": {retention: time.Hour, age: 30*time.Minute - ms},
		"half of a short retention":  {retention: time.Hour, age: 30 * time.Minute, warns: true},
	} {
		s := newSim()
		s.topic("t", 1)
		s.config.Retention = cmp.Or(x.retention, week)
		s.state = s.state.Apply(s.end, []Record{{Producer: noProducer, Offset: &OffsetRecord{
			Key:   OffsetKey{"g", checkpoint.TopicPartition{Topic: "t"}},
			Value: &Offset{CommitMs: s.now.UnixMilli(), ExpireMs: -1},
		}}})
		s.now = s.now.Add(x.age)
		step := s.now0()
		g := offsetOwner{id: "g", empty: !x.running, sinceMs: -1, subscribed: func(string) bool { return x.subscribed }}
		var r Result
		left := s.core.expireOffsetsOf(step, g, &r)
		if left == x.expires || (len(r.Records) > 0) != x.expires || (len(r.Notices) > 0) != x.warns {
			t.Errorf("%s: %d tombstones and %d warnings; left: %t", name, len(r.Records), len(r.Notices), left)
		}
	}
}
