package api

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
)

// buildFetch asks for partition 0 in a way that every version up to 14 understands.
func buildFetch(replicaID int32, offset int64) *kmsg.FetchRequest {
	req := fetchQuery{order: all(1), at: map[int32]int64{0: offset}}.request()
	req.ReplicaID = replicaID
	req.Topics[0].Topic = "t"
	return req
}

func (r *rig) serveFirstRow(req *kmsg.FetchRequest) wire.FetchPartition {
	return rows(r.fetcher().Handle(r.Context(), r.call(), req).(*wire.FetchResponse))[0]
}

type staleFollowers struct{ Followers }

func (staleFollowers) Fetched(int32, int64, *kmsg.FetchRequest) bool { return false }

func TestFollowerWithAStaleBrokerEpochCommitsNothing(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	r.append(0)
	h := r.fetcher()
	h.Followers = staleFollowers{}
	res := h.Handle(t.Context(), r.call(), buildFetch(2, 1)).(*wire.FetchResponse)
	if hw := r.replica(0).Log().HighWatermark(); res.ErrorCode != kerr.StaleBrokerEpoch.Code || hw != 0 {
		t.Errorf("error %d, high watermark %d", res.ErrorCode, hw)
	}
}

func TestOnlyAFollowerGetsUncommittedRecords(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	r.append(0)
	change := records.NewPartitionChangeRecord()
	change.TopicID, change.PartitionID, change.Replicas = rigTopic, 0, []int32{1, 2, 3}
	r.change(records.Versioned{Record: &change})
	for id, want := range map[int32]error{
		-1: nil,
		1:  kerr.NotLeaderForPartition,
		2:  nil,
		3:  kerr.UnknownLeaderEpoch, // only the image knows it
		4:  kerr.NotLeaderForPartition,
	} {
		row := r.serveFirstRow(buildFetch(id, 0))
		if row.ErrorCode != code(want) || (row.Size() > 0) != (id == 2) {
			t.Errorf("replica %d: got %d bytes and error %d, want %v", id, row.Size(), row.ErrorCode, want)
		}
	}
}

func TestDivergedFollowerIsToldSoAndCommitsNothing(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	r.append(0)
	both := []int32{1, 2}
	r.replica(0).Lead(isr.Assignment{Replicas: both, ISR: both, LeaderEpoch: 5, PartitionEpoch: 5}, r.clock.Now())
	r.append(0)
	req := buildFetch(2, 2)
	req.Topics[0].Partitions[0].LastFetchedEpoch = 4
	got, want := r.serveFirstRow(req).DivergingEpoch, wire.EpochEndOffset{Epoch: 4, EndOffset: 1}
	if hw := r.replica(0).Log().HighWatermark(); got != want || hw != 0 {
		t.Errorf("divergence %+v, high watermark %d", got, hw)
	}
}

func TestReadCommittedStopsAtAnOpenTransaction(t *testing.T) {
	r := newRig(t, 1, 1)
	_, err := r.replica(0).AppendAsLeader(partition.AppendRequest{
		Records: buildTransactionalBatch(7, 0), Version: 9, Acks: partition.AcksAll, Unverified: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	for level := range int8(2) {
		req := buildFetch(-1, 0)
		req.IsolationLevel = level
		row := r.serveFirstRow(req)
		if row.ErrorCode != 0 || (row.Size() > 0) != (level == 0) || (row.AbortedTransactions != nil) != (level == 1) {
			t.Errorf("isolation level %d: got %+v", level, row)
		}
	}
}

func TestEveryKindOfChangeIsNewsInASession(t *testing.T) {
	for name, change := range map[string]func(p *fetchPart){
		"nothing":        func(*fetchPart) {},
		"error":          func(p *fetchPart) { p.row.ErrorCode = 1 },
		"high watermark": func(p *fetchPart) { p.row.HighWatermark++ },
		"log start":      func(p *fetchPart) { p.row.LogStartOffset++ },
		"divergence":     func(p *fetchPart) { p.row.DivergingEpoch.Epoch = 0 },
		"near replica":   func(p *fetchPart) { p.row.PreferredReadReplica = 0 },
		"records":        func(p *fetchPart) { p.row.Bytes = records1() },
		"offsets that came with a divergence": func(p *fetchPart) {
			p.row.DivergingEpoch.EndOffset = 0
			p.markSent()
		},
	} {
		p := &fetchPart{row: new(wire.NewFetchPartition(0))}
		p.row.HighWatermark = 5
		p.markSent()
		change(p)
		if p.hasNews() == (name == "nothing") {
			t.Errorf("%s: news is %t", name, p.hasNews())
		}
	}
}

func TestFetchThatCannotBeServedGetsNoRecords(t *testing.T) {
	for want, prepare := range map[*kerr.Error]func(*rig, *kmsg.FetchRequest){
		kerr.UnsupportedCompressionType: func(r *rig, req *kmsg.FetchRequest) {
			r.replica(0).Log().Config().CompressionType = "zstd"
			req.Version = 3
		},
		kerr.NotLeaderForPartition: func(r *rig, req *kmsg.FetchRequest) {
			r.loseLeadership()
			req.Version = 10
		},
		kerr.UnknownServerError: func(_ *rig, req *kmsg.FetchRequest) { req.MaxBytes = -1 },
	} {
		r, req := newRig(t, 1, 1), buildFetch(-1, 0)
		r.append(0)
		prepare(r, req)
		row := r.serveFirstRow(req)
		if row.ErrorCode != want.Code || row.Size() > 0 {
			t.Errorf("got %d bytes and error %d, want %v", row.Size(), row.ErrorCode, want)
		}
	}
}

func TestOnlyTheFirstPartitionMayExceedItsLimitAndNoneIsCut(t *testing.T) {
	r, req := newRig(t, 2, 1), fetchQuery{order: all(2)}.request()
	size := len(records1())
	for p := range int32(2) {
		r.append(p)
		req.Topics[0].Partitions[p].PartitionMaxBytes = int32(size - 1)
	}
	got := rows(r.fetcher().Handle(t.Context(), r.call(), req).(*wire.FetchResponse))
	if first, second := got[0], got[1]; first.Size() != int64(size) || second.Size() != 0 {
		t.Errorf("got %d and %d bytes of batches with %d", first.Size(), second.Size(), size)
	}
}

func TestConversionHasItsOwnLimit(t *testing.T) {
	h := &Fetch{MaxBytes: 2 * maxConverted}
	if got := h.responseLimit(&kmsg.FetchRequest{Version: 2}); got != maxConverted {
		t.Errorf("the limit is %d", got)
	}
}

func TestWrongEpochIsRefusedAtOnceWhereNoWaitWouldHelp(t *testing.T) {
	for replicaID, epoch := range map[int32]int32{2: 3, -1: 5} {
		synctest.Test(t, func(t *testing.T) {
			r, req, began := newRig(t, 1, 1, 2), buildFetch(replicaID, 0), time.Now()
			req.MaxWaitMillis = 500
			req.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
			row := r.serveFirstRow(req)
			if row.ErrorCode == 0 || time.Since(began) > 0 {
				t.Errorf("replica %d: error %d after %v", replicaID, row.ErrorCode, time.Since(began))
			}
		})
	}
}

func TestRowsOfDifferentTopicsShareNoEntry(t *testing.T) {
	for _, version := range []int16{12, 13} {
		r, req := newRig(t, 1, 1), buildFetch(-1, 0)
		req.Version = version
		req.Topics = append(req.Topics, req.Topics[0])
		if version == 12 {
			req.Topics[1].Topic = "other"
		} else {
			req.Topics[1].TopicID[0]++
		}
		res := r.fetcher().Handle(t.Context(), r.call(), req).(*wire.FetchResponse)
		if len(res.Topics) != 2 {
			t.Errorf("v%d: got %+v", version, res.Topics)
		}
	}
}

// startFetch returns a fetch of partition 0 that has read nothing yet.
func (r *rig) startFetch() (*consumerFetch, *fetchPart) {
	f := &consumerFetch{fetchState: fetchState{
		handler: r.fetcher(), call: r.call(), req: buildFetch(-1, 0), session: newFetchSession(false),
		replicaID: -1, isFull: true, img: r.images.Image(),
	}}
	f.session.usesIDs = true
	f.session.update(f.req)
	f.start(f, 1<<20)
	return f, f.session.pending()[0]
}

func TestWhenAPassReadsAPartition(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(*consumerFetch, *fetchPart)
		reads   bool
	}{
		"its row has an error": {func(f *consumerFetch, p *fetchPart) { f.fail(p, kerr.KafkaStorageError) }, false},
		"the memory is used":   {func(f *consumerFetch, _ *fetchPart) { f.memory = maxHeldMemory }, false},
		"it was forgotten": {func(f *consumerFetch, _ *fetchPart) {
			f.session.update(fetchQuery{forget: all(1)}.request())
		}, false},
		"it was read before":        {func(f *consumerFetch, _ *fetchPart) { f.readNews() }, true},
		"another replica had a gap": {func(_ *consumerFetch, p *fetchPart) { p.skipped = &emptyRun{} }, true},
		"its client has sought back": {func(f *consumerFetch, p *fetchPart) {
			f.readNews()
			p.skipped = &emptyRun{replica: p.replica, first: 1, last: 1}
		}, true},
	} {
		r := newRig(t, 1, 1)
		r.append(0)
		r.append(0)
		f, p := r.startFetch()
		test.prepare(f, p)
		f.readNews()
		want := 0
		if test.reads {
			want = 2 * len(records1())
		}
		if f.size != int64(want) {
			t.Errorf("%s: got %d bytes, want %d", name, f.size, want)
		}
	}
}

func TestCutOffBrokerFinishesALoadAndReadsARedirectedPartitionAgain(t *testing.T) {
	for _, isLoading := range []bool{false, true} {
		r, cutOff := newCutOffRig(t, 2, 3)
		f, p := r.startFetch()
		f.handler.CutOff = cutOff
		f.call.Conn.SetSoftware(network.Software{Name: "sarama"})
		f.readNews()
		f.isLoading = isLoading
		f.redirectIfCutOff()
		if (p.row.ErrorCode == 0) != isLoading || p.queued == isLoading {
			t.Errorf("loading %t: error %d, queued %t", isLoading, p.row.ErrorCode, p.queued)
		}
	}
}

func TestNewsDoesNotOverwriteAPassThatIsUnderWay(t *testing.T) {
	f, p := newRig(t, 1, 1).startFetch()
	taken := f.session.take()
	f.session.enqueue(&fetchPart{})
	if taken[0] != p {
		t.Error("the pass has lost its partition")
	}
}

func TestThrottledRecordsFollowLaterInTheSession(t *testing.T) {
	r, throttle := newRig(t, 1, 1), &fakeThrottle{exceeded: true}
	r.append(0)
	r.replica(0).SetThrottled(true, false)
	h, req := r.fetcher(), buildFetch(2, 0)
	h.Throttle = throttle
	req.SessionEpoch = sessionEpochNew
	res := h.Handle(t.Context(), r.call(), req).(*wire.FetchResponse)
	throttle.exceeded = false
	req.SessionID, req.SessionEpoch, req.Topics = res.SessionID, 1, nil
	row := rows(h.Handle(t.Context(), r.call(), req).(*wire.FetchResponse))[0]
	if row.Size() == 0 {
		t.Error("the records are still withheld")
	}
}
