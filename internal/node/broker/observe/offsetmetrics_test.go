package observe

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/lag"
	"weir/internal/addon/lag/probe"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metrics"
	"weir/internal/node/storage/checkpoint"
)

const testNowMs = 1_800_000_000_000

// imageWithTopic has the topic t.
func imageWithTopic(t testing.TB, partitions int32) *image.Image {
	id := uuid.UUID{1}
	all := []records.Metadata{&records.TopicRecord{Name: "t", TopicID: id}}
	for i := range partitions {
		p := records.NewPartitionRecord()
		p.TopicID, p.PartitionID, p.Leader, p.Replicas, p.ISR = id, i, 1, []int32{1}, []int32{1}
		all = append(all, &p)
	}
	d := image.NewDelta(image.New())
	for _, r := range all {
		if err := d.Replay(records.Versioned{Record: r}); err != nil {
			t.Fatal(err)
		}
	}
	return d.Apply(image.Provenance{Offset: 1})
}

func groupRecords(id string, members int, partitions int32, commitAge time.Duration) []group.Record {
	stored := &records.GroupMetadataValue{Members: make([]records.GroupMetadataValueMemberMetadata, members)}
	all := []group.Record{{Producer: -1, Group: &group.GroupRecord{ID: id, Value: stored}}}
	for i := range partitions {
		all = append(all, group.Record{Producer: -1, Offset: &group.OffsetRecord{
			Key:   group.OffsetKey{Group: id, TopicPartition: checkpoint.TopicPartition{Topic: "t", Partition: i}},
			Value: &group.Offset{CommitMs: testNowMs - commitAge.Milliseconds()},
		}})
	}
	return all
}

// abandonedGroups returns groups whose last commits are 11 minutes old or older, the latest first.
func abandonedGroups(n int) *group.State {
	var all []group.Record
	for i := range n {
		all = append(all, groupRecords(fmt.Sprint("a", i), 0, 1, 11*time.Minute+time.Duration(i)*time.Second)...)
	}
	return group.NewState().Apply(0, all)
}

func TestAbandonedGroupsPushNoLiveOneOut(t *testing.T) {
	const abandoned = 300
	states := []*group.State{abandonedGroups(abandoned), group.NewState().Apply(0, slices.Concat(
		groupRecords("quiet", 1, 2, 30*24*time.Hour),
		groupRecords("assigns", 0, 2, time.Minute),
		groupRecords("wide", 0, 12, 0), // two of its partitions do not exist
		groupRecords("uncommitted", 1, 0, 0),
	))}
	for limit, want := range map[int]string{
		1:  "quiet:1 (partial), 1 live",
		2:  "quiet:1, 2 live",
		6:  "quiet:1 assigns:0 wide:0 (partial), 6 live",
		16: "quiet:1 wide:0 assigns:0 a0:0 a1:0, 14 live",
	} {
		s := offsetScrape{img: imageWithTopic(t, 10), limit: limit, ends: endOffsets{}}
		s.addGroups(new(groupChooser), states, testNowMs)
		var shown []string
		for _, g := range s.Groups {
			shown = append(shown, fmt.Sprintf("%s:%d", g.Group, g.Members))
		}
		if s.Commits[limit-1].Partial {
			shown = append(shown, "(partial)")
		}
		got := fmt.Sprintf("%s, %d live", strings.Join(shown, " "), s.liveCommits)
		if got != want || s.Omitted.Commits != int64(abandoned+14-limit) {
			t.Errorf("limit %d: got %q and %d omitted, want %q", limit, got, s.Omitted.Commits, want)
		}
	}
}

func TestScrapesSearchManyGroupsInParts(t *testing.T) {
	img, chooser := imageWithTopic(t, 1), groupChooser{offsetsAtOnce: 100}
	state := abandonedGroups(250).Apply(0, groupRecords("z-early", 0, 1, time.Minute))
	for i, want := range []string{
		"z-early a0 a1", // the first scrape searches all
		"z-joined z-early a0", "z-joined z-early a0",
		"z-joined z-assigns z-early", "z-joined z-assigns z-early", "z-joined z-assigns z-early",
	} {
		chosen, offsets := chooser.choose(img, []*group.State{state}, 3, testNowMs)
		var ids []string
		for _, g := range chosen {
			ids = append(ids, g.id)
		}
		if got := strings.Join(ids, " "); got != want || offsets != int64(state.NumOffsets()) {
			t.Errorf("scrape %d: got %q of %d offsets, want %q", i, got, offsets, want)
		}
		state = state.Apply(0, slices.Concat(groupRecords("z-joined", 1, 1, 0), groupRecords("z-assigns", 0, 1, 0)))
	}
}

func BenchmarkMillionGroups(b *testing.B) {
	img, states := imageWithTopic(b, 1), []*group.State{abandonedGroups(1_000_000)}
	var chooser groupChooser
	chooser.choose(img, states, 10_000, testNowMs) // only the first scrape searches all groups
	b.ReportAllocs()
	for b.Loop() {
		s := offsetScrape{img: img, limit: 10_000, ends: endOffsets{}}
		s.addGroups(&chooser, states, testNowMs)
	}
}

// slowSource has records that are 45 seconds old, of which offset 0 is only in remote storage. It ignores its context,
// as a hung disk does.
type slowSource struct{ delay time.Duration }

func (s slowSource) DescribeLogs(
	_ context.Context, partitions map[probe.Partition]probe.Policy,
) (map[probe.Partition]probe.Log, error) {
	time.Sleep(s.delay)
	logs := map[probe.Partition]probe.Log{}
	for p := range partitions {
		logs[p] = probe.Log{LocalStart: 1}
	}
	return logs, nil
}

func (slowSource) ReadBatches(_ context.Context, reads []probe.Read) (map[probe.Partition]lag.Batches, error) {
	batches := map[probe.Partition]lag.Batches{}
	for _, r := range reads {
		o := batch.NewOptions()
		o.BaseOffset = r.Offset
		b := batch.NewBuilder(o)
		b.Append(testNowMs-45_000, nil, nil, nil)
		batches[r.Partition] = lag.Batches{Data: b.Build()}
	}
	return batches, nil
}

func TestScrapeWaitsForNoSlowBrokerAndReadsNothingRemote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delays := []time.Duration{0, 3 * time.Second, time.Hour}
		var opened atomic.Int32
		times := &lagTimes{clock: clock.System{}, onError: func(int32, error) {}}
		times.open = func(broker int32) (probe.Source, func()) {
			opened.Add(1)
			return slowSource{delays[broker]}, func() {}
		}
		query := func(broker int32, offset int64) probe.Query {
			return probe.Query{Partition: probe.Partition{Index: broker}, Offset: offset, End: 7}
		}
		queries := []probe.Query{query(0, 0), query(0, 1), query(1, 1), query(2, 1)}
		byBroker := map[int32][]probe.Query{0: queries[:2], 1: queries[2:3], 2: queries[3:]}
		for _, want := range []string{"? 45 ? ?", "? 45 45 ?"} {
			began := time.Now()
			times.refresh(t.Context(), byBroker, testNowMs)
			var ages []string
			for _, q := range queries {
				ages = append(ages, "?")
				if age := times.memory.Times(q, testNowMs).Age; age.Quality != lag.Unmeasured {
					ages[len(ages)-1] = fmt.Sprint(age.Seconds())
				}
			}
			if got := strings.Join(ages, " "); got != want || time.Since(began) != lagTimesWait {
				t.Errorf("got %q after %s, want %q", got, time.Since(began), want)
			}
			time.Sleep(15 * time.Second)
		}
		if n := opened.Load(); n != 5 {
			t.Errorf("%d reads were begun; the hung broker should have had only one", n)
		}
		time.Sleep(time.Hour)
	})
}

// trimmedSource has a log that starts at offset 4.
type trimmedSource struct{ slowSource }

func (trimmedSource) DescribeLogs(
	context.Context, map[probe.Partition]probe.Policy,
) (map[probe.Partition]probe.Log, error) {
	return map[probe.Partition]probe.Log{{}: {Start: 4, LocalStart: 4}}, nil
}

func TestPurgeDuringAScrapeIsNoLoss(t *testing.T) {
	var memory probe.Memory
	queries := []probe.Query{{End: 7}, {End: 7}, {Partition: probe.Partition{Index: 1}, End: 7}}
	if err := memory.Refresh(t.Context(), trimmedSource{}, queries, probe.Budget{Bytes: 1}, testNowMs); err != nil {
		t.Fatal(err)
	}
	var s offsetScrape
	for _, id := range []string{"stopped", "purges", "unread"} {
		s.Commits = append(s.Commits, metrics.Commit{Group: id, Topic: "t", End: 7})
	}
	later := slices.Concat(groupRecords("stopped", 0, 1, 0), groupRecords("purges", 1, 1, 0))
	later[len(later)-1].Offset.Value.Offset = 4
	s.setBacklogs(queries, &memory, []*group.State{group.NewState().Apply(0, later)}, testNowMs)
	for i, want := range []int64{4, 0, metrics.Unknown} {
		if c := s.Commits[i]; c.Lost != want {
			t.Errorf("got %+v, want %d lost", c, want)
		}
	}
}
