package mirrored

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// retiredBelow is the first producer id of the destination after its link was created.
const retiredBelow = 1000

// newMirror returns the only replica of a mirror, which leads in epoch 1.
func newMirror(t *testing.T, change func(*config.Topic)) *env {
	t.Helper()
	e := newReplica(t, change)
	e.enter(mirror.Mirroring)
	e.lead(1, 1)
	return e
}

// enter changes the mirror's state. The first one with cuts takes the log end and the leader epoch.
func (e *env) enter(s mirror.State) {
	next := mirror.Topic{Link: "dc1", State: s, RetiredBelow: retiredBelow}
	if was := Of(e.Replica).Topic(); was != nil {
		next = was.Next(s)
	}
	if s.HasCuts() && next.Cuts == nil {
		next.Cuts = []mirror.Cut{{Offset: e.Log().LogEnd(), Epoch: e.Status().LeaderEpoch}}
	}
	Set(e.Replica, &next)
}

func (e *env) copy(t *testing.T, batches ...[]byte) {
	t.Helper()
	if err := Of(e.Replica).Append(e.Status().LeaderEpoch, slices.Concat(batches...)); err != nil {
		t.Fatal(err)
	}
}

func (e *env) progress(t *testing.T) Progress {
	t.Helper()
	p, err := Of(e.Replica).Progress(e.Status().LeaderEpoch)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// contents returns all bytes of the log.
func (e *env) contents(t *testing.T) (all []byte) {
	t.Helper()
	for log, next := e.Log(), e.Log().LogStart(); next < log.LogEnd(); {
		got, err := log.Read(next, 1<<24, log.LogEnd(), true)
		if err != nil {
			t.Fatal(err)
		}
		part, err := got.Regions[0].AppendTo(nil)
		if got.Release(); err != nil {
			t.Fatal(err)
		}
		for _, b := range split(t, part) {
			next = b.NextOffset()
		}
		all = append(all, part...)
	}
	return all
}

func split(t *testing.T, raw []byte) (list []batch.Batch) {
	t.Helper()
	for len(raw) > 0 {
		b, rest, err := batch.Next(raw)
		if err != nil || !b.CheckCRC() {
			t.Fatalf("unreadable batch: %v", err)
		}
		list, raw = append(list, b), rest
	}
	return list
}

// wantLayout compares the log with a list of FIRST-LAST:RECORDS.
func (e *env) wantLayout(t *testing.T, want string) {
	t.Helper()
	var got []string
	for _, b := range split(t, e.contents(t)) {
		got = append(got, fmt.Sprintf("%d-%d:%d", b.BaseOffset(), b.LastOffset(), b.Count()))
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("the log holds %v, want %s", got, want)
	}
}

// produced is a batch of a producer, with one record.
func produced(offset, id int64, epoch int16, sequence int32, transactional bool) []byte {
	o := batch.NewOptions()
	o.BaseOffset, o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = offset, id, epoch, sequence, transactional
	b := batch.NewBuilder(o)
	b.Append(start.UnixMilli(), []byte("k"), []byte("v"), nil)
	return b.Build()
}

// marker is a transaction's marker, or with nil what compaction leaves of one.
func marker(offset, id int64, end *records.EndTxn) []byte {
	o := batch.NewOptions()
	o.BaseOffset, o.ProducerID, o.ProducerEpoch, o.Transactional, o.Control = offset, id, 0, true, true
	b := batch.NewBuilder(o)
	if end != nil {
		b.Append(start.UnixMilli(), end.ControlKey(), end.ControlValue(), nil)
	}
	return b.Build()
}

func (e *env) fetchedBy(follower int32, offset int64) {
	e.Fetched(isr.Fetch{Follower: follower, LeaderEpoch: e.Status().LeaderEpoch, BrokerEpoch: -1, Offset: offset, Now: e.clock.Now()})
}

func TestMirrorKeepsBatchesAndCoversGaps(t *testing.T) {
	e := newMirror(t, nil)
	source := [][]byte{stored(2, 70, 1, "a"), stored(3, 70, 3, "b"), stored(9, 71, 1, "c"), stored(10, 71, 1, "d")}
	e.copy(t, source[0], source[1], source[2], source[3][:30])
	e.copy(t, source[1], source[2], source[3])
	e.wantLayout(t, "0-1:0 2-2:1 3-5:1 6-8:0 9-9:1 10-10:1")
	for _, b := range split(t, e.contents(t)) {
		if b.LeaderEpoch() != 1 {
			t.Errorf("offset %d has leader epoch %d", b.BaseOffset(), b.LeaderEpoch())
		}
		if b.Count() > 0 {
			if b.SetLeaderEpoch(batch.Batch(source[0]).LeaderEpoch()); !bytes.Equal(b, source[0]) {
				t.Errorf("offset %d has changed", b.BaseOffset())
			}
			source = source[1:]
		}
	}
	if p := e.progress(t); p.Committed != 11 || !p.Settled || e.Stats().MessagesIn.Load() != 4 {
		t.Errorf("%+v", p)
	}
}

func TestMirrorConvertsMessagesAndTrimsOverlaps(t *testing.T) {
	for _, codec := range []batch.Codec{batch.None, batch.Gzip} {
		for magic := range int8(3) {
			o := batch.NewOptions()
			o.BaseOffset, o.Codec = 1, codec
			b := batch.NewBuilder(o)
			for _, delta := range []int32{0, 1, 4} {
				b.AppendAt(delta, 7, nil, []byte("v"), nil)
			}
			set, err := batch.DownConvert(nil, b.Build(), magic, nil)
			if err != nil {
				t.Fatal(err)
			}
			e := newMirror(t, nil)
			e.copy(t, stored(0, 0, 2, "a"))
			e.copy(t, set, stored(6, 0, 1, "b"))
			e.wantLayout(t, "0-1:1 2-5:2 6-6:1")
		}
	}
}

func TestMirrorIgnoresTheRulesForProducers(t *testing.T) {
	e := newMirror(t, func(c *config.Topic) {
		c.SegmentBytes, c.MaxMessageBytes, c.TimestampBeforeMaxMs, c.CompressionType, c.TimestampType = 200, 100, 1, "gzip", "LogAppendTime"
	})
	e.clock.Advance(day)
	large := stored(0, 1, 1, strings.Repeat("x", 1000))
	e.copy(t, large, produced(1, 5, 9, 40, false), produced(2, 5, 9, 40, false), produced(3, 5, 2, 7, false))
	e.wantLayout(t, "0-0:1 1-1:1 2-2:1 3-3:1")
	if !bytes.HasPrefix(e.contents(t), large) || e.Log().Local().NumSegments() != 3 {
		t.Errorf("the large batch has changed, or there are %d segments", e.Log().Local().NumSegments())
	}
}

func TestMirrorRefusesDamage(t *testing.T) {
	flipped := stored(1, 0, 1, "b")
	flipped[len(flipped)-2] ^= 1
	for name, x := range map[string]struct {
		records []byte
		want    any
	}{
		"CRC":            {flipped, new(*storage.BadBatchError)},
		"offset too far": {slices.Concat(stored(1<<20, 0, 1, "b"), stored(2, 0, 1, "c")), new(*batch.CorruptError)},
		"negative":       {stored(-5, 0, 1, "b"), new(*batch.CorruptError)},
		"no batch":       {make([]byte, 100), new(*batch.CorruptError)},
		"endless gap":    {stored(1<<50, 0, 1, "b"), new(*UnmirrorableError)},
	} {
		e := newMirror(t, nil)
		e.copy(t, stored(0, 0, 1, "a"))
		if err := Of(e.Replica).Append(1, x.records); !errors.As(err, x.want) || e.Log().LogEnd() != 1 || len(e.failed) > 0 {
			t.Errorf("%s: %v, log end %d", name, err, e.Log().LogEnd())
		}
	}
}

func TestGapWiderThanABatchIsReplicated(t *testing.T) {
	e := newMirror(t, nil)
	e.copy(t, stored(0, 0, 1, "a"), stored(1<<32, 0, 1, "b"))
	const want = "0-0:1 1-2147483647:0 2147483648-4294967294:0 4294967295-4294967295:0 4294967296-4294967296:1"
	e.wantLayout(t, want)
	follower := newReplica(t, nil)
	for _, b := range split(t, e.contents(t)) {
		follower.receive(t, 1, 0, b)
	}
	follower.wantLayout(t, want)
}

func TestSkipToTheSourcesStart(t *testing.T) {
	for _, to := range []int64{50, 1 << 60} {
		e := newReplica(t, nil)
		e.enter(mirror.Mirroring)
		e.lead(1, 1, 2)
		if err := Of(e.Replica).SkipTo(1, to); err != nil {
			t.Fatal(err)
		}
		if p := e.progress(t); p.LogEnd != to || p.Committed != 0 || p.Settled || e.Log().Local().NumSegments() != 1 {
			t.Fatalf("before the follower has it: %+v", p)
		}
		e.copy(t, stored(to, 0, 1, "a"))
		e.fetchedBy(2, to)
		if err := errors.Join(Of(e.Replica).FollowLogStart(1, to+1), e.CommitLogStart()); err != nil || e.Log().LogStart() != to {
			t.Fatalf("log start %d, %v", e.Log().LogStart(), err)
		}
		e.wantLayout(t, fmt.Sprintf("%d-%d:1", to, to))
	}
}

func TestSkippedOffsetsEndOpenTransactions(t *testing.T) {
	e := newMirror(t, nil)
	e.copy(t, produced(0, 5, 0, 0, true))
	if err := Of(e.Replica).SkipTo(1, 2); err != nil {
		t.Fatal(err)
	}
	e.copy(t, stored(2, 0, 1, "a"))
	if o := e.Log().Offsets(); o.LogStart != 1 || o.LastStable != 3 {
		t.Errorf("%+v", o)
	}
}

func TestMirrorAppendsOnlyInItsEpochAndState(t *testing.T) {
	e := newMirror(t, nil)
	if err := Of(e.Replica).Append(0, stored(0, 0, 1, "a")); !errors.As(err, new(*partition.NotLeaderError)) {
		t.Errorf("another epoch: %v", err)
	}
	for _, s := range []mirror.State{mirror.Truncating, mirror.Paused, mirror.Stopping, mirror.Aborting, mirror.Syncing, mirror.Ended, mirror.Invalid} {
		e.enter(s)
		for _, err := range []error{Of(e.Replica).Append(1, stored(0, 0, 1, "a")), Of(e.Replica).SkipTo(1, 5)} {
			if !errors.As(err, new(*StateError)) {
				t.Errorf("%s: %v", s, err)
			}
		}
	}
	Set(e.Replica, &mirror.Topic{State: mirror.Mirroring, Starts: []mirror.Cut{{Epoch: 2}}})
	_, err := Of(e.Replica).Progress(1)
	if !errors.As(err, new(*partition.NotLeaderError)) || !errors.As(Of(e.Replica).Append(1, stored(0, 0, 1, "a")), new(*partition.NotLeaderError)) {
		t.Errorf("the leadership from before a reversal: %v", err)
	}
	e.wantLayout(t, "")
}

func TestMirrorReportsBackPressure(t *testing.T) {
	e := newReplica(t, func(c *config.Topic) { c.MinInsyncReplicas = 2 })
	e.enter(mirror.Mirroring)
	e.lead(1, 1, 2)
	size := int64(len(stored(0, 0, 1, "a")))
	e.copy(t, stored(0, 0, 1, "a"))
	e.copy(t, stored(1, 0, 1, "b"))
	for offset, want := range []int64{2 * size, size, 0} {
		e.fetchedBy(2, int64(offset))
		if p := e.progress(t); p.Unreplicated != want || p.Settled != (want == 0) {
			t.Errorf("follower at %d: %+v", offset, p)
		}
	}
	e.Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 2}, start)
	if err := Of(e.Replica).Append(2, stored(2, 0, 1, "c")); !errors.As(err, new(*partition.NotEnoughReplicasError)) || e.progress(t).Settled {
		t.Errorf("below min.insync.replicas: %v, %+v", err, e.progress(t))
	}
}

func TestNewLeaderIsNotSettledUntilItsFollowersHaveFetched(t *testing.T) {
	e := newMirror(t, nil)
	e.copy(t, stored(0, 0, 1, "a"))
	e.lead(2, 1, 2, 3)
	for _, follower := range []int32{2, 3} {
		if p := e.progress(t); p.Committed != p.LogEnd || p.Settled {
			t.Fatalf("before %d has fetched: %+v", follower, p)
		}
		e.fetchedBy(follower, 1)
	}
	if p := e.progress(t); !p.Settled {
		t.Errorf("%+v", p)
	}
}

func TestSourcesEpochsDoNotTruncateConsumers(t *testing.T) {
	e := newMirror(t, nil)
	e.copy(t, stored(0, 0, 2, "a"))
	e.lead(3, 1)
	e.copy(t, stored(2, 0, 3, "b"))
	check := func(want map[int32]int64) {
		t.Helper()
		for epoch, offset := range want {
			end, err := e.EndOffsetForConsumer(partition.None, epoch)
			got, readErr := e.Read(partition.ReadRequest{Offset: offset, CurrentLeaderEpoch: partition.None, LastFetchedEpoch: epoch})
			got.Release()
			if err != nil || readErr != nil || end.EndOffset != offset || end.Epoch != epoch || got.Diverging != nil {
				t.Errorf("epoch %d ends at %+v, want %d; %v, %v, %v", epoch, end, offset, err, readErr, got.Diverging)
			}
		}
	}
	check(map[int32]int64{0: 5, 1: 5, 2: 5, 3: 5, 70: 5})
	if end, _ := e.EndOffsetForEpoch(partition.None, 1); end.EndOffset != 2 {
		t.Errorf("for a follower epoch 1 ends at %d", end.EndOffset)
	}
	e.enter(mirror.Ended)
	e.produce(t, partition.AcksAll, "c")
	check(map[int32]int64{1: 5, 3: 6, 70: 5})
	Set(e.Replica, &mirror.Topic{State: mirror.Mirroring, Starts: []mirror.Cut{{Offset: 6, Epoch: 4}}})
	e.lead(4, 1)
	e.copy(t, stored(6, 0, 3, "d"))
	check(map[int32]int64{1: 6, 3: 6, 4: 9, 70: 9})
}

func TestInSyncFollowerOfAMirrorAcceptsTheSourcesGaps(t *testing.T) {
	for name, x := range map[string]struct {
		mirror, inISR bool
		highWatermark int64
		end           int64
	}{
		"in sync": {true, true, 1, 4}, "outside the ISR": {true, false, 1, 0}, "behind": {true, true, 4, 0}, "no mirror": {false, true, 1, 0},
	} {
		e := newReplica(t, compacted)
		if e.inISR = func(*partition.Replica, int32) bool { return x.inISR }; x.mirror {
			e.enter(mirror.Mirroring)
		}
		e.receive(t, 1, 0, stored(0, 1, 1, "a"))
		e.clock.Advance(7 * day)
		if at := e.receive(t, 2, x.highWatermark, stored(1, 1, 3, "b")); at.Offset != x.end {
			t.Errorf("%s: the log ends at %d", name, at.Offset)
		}
	}
}

func FuzzAppendMirrored(f *testing.F) {
	f.Add(slices.Concat(stored(0, 0, 2, "a"), produced(4, 5, 0, 0, true), marker(5, 5, new(records.EndTxn))))
	f.Add(slices.Concat(marker(1, 5, nil), stored(1<<33, 0, 1, "a")))
	f.Fuzz(func(t *testing.T, raw []byte) {
		e := newMirror(t, nil)
		e.copy(t, stored(0, 0, 1, "a"))
		_ = Of(e.Replica).Append(1, raw) // whatever it refuses, the log stays whole
		next := int64(0)
		for _, b := range split(t, e.contents(t)) {
			if b.BaseOffset() != next || b.LeaderEpoch() != 1 {
				t.Fatalf("offset %d in epoch %d follows %d", b.BaseOffset(), b.LeaderEpoch(), next-1)
			}
			next = b.NextOffset()
		}
		if len(e.failed) > 0 || e.progress(t).Committed != next {
			t.Fatalf("%v, %+v", e.failed, e.progress(t))
		}
	})
}

func TestOnlyAConsumerOfARestoreWaitsBeyondTheEnd(t *testing.T) {
	const backup = meaning.BackupSourcePrefix + "1"
	for _, test := range []struct {
		name      string
		source    string
		state     mirror.State
		isolation partition.Isolation
		waits     bool
	}{
		{"a consumer", backup, mirror.Mirroring, partition.ReadUncommitted, true},
		{"a consumer of committed records", backup, mirror.Paused, partition.ReadCommitted, true},
		{"a follower", backup, mirror.Mirroring, partition.ReadLogEnd, false},
		{"a finished restore", backup, mirror.Ended, partition.ReadUncommitted, false},
		{"a mirror of a cluster", "east", mirror.Mirroring, partition.ReadUncommitted, false},
	} {
		e := newMirror(t, nil)
		e.copy(t, stored(0, 0, 1, "a"))
		Set(e.Replica, &mirror.Topic{State: test.state, SourceClusterID: test.source})
		got, err := e.Read(partition.ReadRequest{
			Offset: 9, Isolation: test.isolation, CurrentLeaderEpoch: partition.None, LastFetchedEpoch: partition.None,
		})
		got.Release()
		isReset := errors.As(err, new(*storage.OutOfRangeError))
		if isReset == test.waits || (test.waits && err != nil) || got.Size > 0 {
			t.Errorf("%s: got %d bytes and %v", test.name, got.Size, err)
		}
	}
}
