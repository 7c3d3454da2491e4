package agreement

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/group"
	grouptool "weir/internal/ops/tool/group"
	"weir/internal/ops/tool/internal/short"
)

// reset moves group g to the "earliest" or the "latest" in topics.
func (r row) reset(to, topic, other string) row {
	r.path, r.form = "/groups/reset", []string{"id", "g", "to", "to-" + to, "topic", topic, "other", other}
	move := group.Move{To: to, Topics: []string{topic}}
	if other != "" {
		move.Topics = append(move.Topics, other)
	}
	r.command = func(ctx context.Context, s *short.Session) error { return grouptool.Seek(ctx, s, "g", move) }
	return r
}

func (r row) deleteGroup() row {
	r.path, r.form = "/groups/delete", []string{"id", "g"}
	r.command = func(ctx context.Context, s *short.Session) error { return grouptool.Delete(ctx, s, []string{"g"}) }
	return r
}

// fill writes 100 records to each partition of t. Group g gets an offset in the first, which is cut at start.
func fill(partitions int, offset, start int64) func(*scene) {
	return func(s *scene) {
		for p := range int32(partitions) {
			s.writeTo(s.Client, p, 100)
		}
		s.commit("g", group.Offsets{{Topic: "t"}: offset})
		s.Check(admin.DeleteRecords(s.t.Context(), s.Client, group.Offsets{{Topic: "t"}: start})[0].Err)
	}
}

func joinGroup(s *scene) {
	s.NewClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
	s.console.Await("/groups/group?id=g", "Stable")
}

// keepCommitting acts as a consumer that has assigned itself its partition.
func keepCommitting(s *scene) {
	s.commit("g", group.Offsets{{Topic: "t"}: 0})
	var wg sync.WaitGroup
	s.t.Cleanup(wg.Wait)
	wg.Go(func() {
		ctx, tick := s.t.Context(), time.Tick(50*time.Millisecond)
		for offset := int64(1); ctx.Err() == nil; offset++ {
			err := group.Store(ctx, s.Client, "g", group.Offsets{{Topic: "t"}: offset})
			if err != nil && ctx.Err() == nil {
				s.t.Error(err)
			}
			<-tick
		}
	})
	s.console.Await("/groups/group?id=g", "its offsets are moving")
}

// denyReading lets the caller describe topic u, but not read it.
func denyReading(s *scene) {
	s.commit("g", group.Offsets{{Topic: "t"}: 1, {Topic: "u"}: 1})
	s.allowOnly("DESCRIBE", "u")
}

func listGroupRows() []row {
	one, moving := withTopic("t", 1), []string{"are moving"}
	return []row{
		row{
			name: "partitions without offsets", cluster: withTopic("t", 3), prepare: fill(3, 90, 0), want: asks,
			says: []string{"skip up to 210 unread"},
		}.reset("latest", "t", ""),
		row{
			name: "beyond the end", cluster: one, prepare: fill(1, 500, 0), want: asks,
			omits: []string{"will read", "will skip", "again 400"},
		}.reset("latest", "t", ""),
		row{
			name: "before the start", cluster: one, prepare: fill(1, 10, 80), want: asks,
			says: []string{"already lost 70 unread"}, omits: []string{"will skip", "skipped 70"},
		}.reset("earliest", "t", ""),
		row{name: "back", cluster: one, prepare: fill(1, 90, 80), want: asks, says: []string{"up to 10 records again"}}.
			reset("earliest", "t", ""),
		row{name: "no partition", cluster: one, prepare: fill(1, 0, 0), want: refuses,
			says: []string{"no partition 7"}}.
			reset("latest", "t", "t:7"),
		row{name: "no topic", cluster: one, prepare: fill(1, 0, 0), want: refuses, says: []string{"no topic .u"}}.
			reset("latest", "t", "u"),
		row{name: "members", cluster: one, prepare: joinGroup, want: asks, says: []string{"is running"}}.
			reset("latest", "t", ""),
		row{
			name: "rights on one topic", cluster: append(allowByDefault(), withTopic("t", 1)[0], withTopic("u", 1)[0]),
			prepare: denyReading, want: refuses, says: []string{"needs READ on topic u"},
		}.reset("latest", "t", "u"),

		row{name: "idle", cluster: one, prepare: fill(1, 5, 0), want: asks, omits: moving}.deleteGroup(),
		row{name: "committing", cluster: one, prepare: keepCommitting, want: asks, says: moving}.deleteGroup(),
		row{name: "members", cluster: one, prepare: joinGroup, want: refuses, says: []string{"has members"}}.
			deleteGroup(),
	}
}
