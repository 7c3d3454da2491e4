package copier

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
)

func transactional(producer int64) batch.Options {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = producer, 0, 0, true
	return o
}

func (l *sourceLog) addMarker(producer int64, commit bool) {
	o := transactional(producer)
	o.BaseOffset, o.LeaderEpoch, o.BaseSequence, o.Control = l.end, l.epoch, -1, true
	b, end := batch.NewBuilder(o), records.EndTxn{Commit: commit}
	b.Append(time.Now().UnixMilli(), end.ControlKey(), end.ControlValue(), nil)
	l.batches, l.end = append(l.batches, b.Build()), l.end+1
}

func TestFirstCopyBeginsAtTheSourcesStart(t *testing.T) {
	for _, first := range []int64{0, 1000, 1 << 40} {
		eachRelease(t, func(r *rig) {
			r.log.start, r.log.end = first, first
			r.start()
			r.wantSame()
			r.change(func() { r.fill(3) })
			r.wantSame()
		})
		eachRelease(t, func(r *rig) {
			r.log.start, r.log.end = first+1, first
			r.log.add("a=1", "b=2", "c=3")
			r.start()
			r.wantSame()
		})
	}
}

func TestCopiesAcrossSegmentsAndLargeBatches(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.tuning.MinFetch = 300
		r.fill(5)
		r.start()
		r.change(func() {
			r.log.segmentEnd = 5
			r.fill(20)
			r.log.add("large=" + strings.Repeat("x", 1000))
			r.log.add("large=" + strings.Repeat("y", 1000))
		})
		r.wantSame()
	})
}

func TestDrainedNeedsAnEmptySourceWithoutTransactions(t *testing.T) {
	eachRelease(t, func(r *rig) {
		wantDone := func(want bool, why string) {
			r.Helper()
			if s := r.status(); s.Done != want || s.State != mirror.Draining {
				r.Fatalf("%s: %+v", why, s)
			}
		}
		r.fill(3)
		r.start()
		r.change(func() { r.source.down = true })
		r.enter(mirror.Draining)
		wantDone(false, "no response since the state began")
		r.change(func() { r.source.down, r.log.uncommitted = false, 1; r.log.addAs(transactional(7), "a=1") })
		wantDone(false, "the source's high watermark is behind its end")
		r.change(func() { r.log.uncommitted = 0 })
		wantDone(false, "a transaction is open")
		r.change(func() { r.log.addMarker(7, true) })
		wantDone(true, "all is copied")
		r.wantSame()
	})
}

func TestDrainsAnEmptyPartition(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.start()
		if r.enter(mirror.Draining); !r.status().Done {
			r.Fatalf("%+v", r.status())
		}
	})
}

func TestPromotionFlushesBeforeTheCut(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		r.fill(3)
		r.start()
		r.enter(mirror.Stopping, func(t *mirror.Topic) { t.How = mirror.Promote })
		if s, flushed := r.status(), r.replicas[0].Log().RecoveryPoint(); !s.Done || s.End != 3 || flushed != 3 {
			r.Fatalf("flushed below %d: %+v", flushed, s)
		}
	})
}

func TestFailoverNeedsNoSource(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		r.fill(2)
		r.log.addAs(transactional(7), "a=1")
		r.start()
		r.change(func() { r.source.down = true })
		r.enter(mirror.Stopping)
		s := r.status()
		if !s.Done || s.End != 3 || s.SourceEnd != 3 || len(s.Open) != 1 || s.ContactAgeMs < 3000 || s.LagMs < 3000 {
			r.Fatalf("%+v", s)
		}
		r.enter(mirror.Aborting, func(t *mirror.Topic) { t.Cuts = []mirror.Cut{{Offset: s.End, Epoch: s.LeaderEpoch}} })
		if s := r.status(); !s.Done || s.End != 4 || len(s.Open) != 1 || s.Open[0].FirstOffset != 2 {
			r.Fatalf("%+v", s)
		}
		if r.enter(mirror.Ended); len(r.copier.Status(topicID)) > 0 {
			r.Fatal("an ended mirror has a status")
		}
	})
}

func TestBadPartitionsDoNotDelayOthers(t *testing.T) {
	for _, v := range releases {
		withRig(t, v, 3, func(r *rig) {
			r.source.logs[1].code, r.source.logs[2].code = kerr.TopicAuthorizationFailed.Code, kerr.KafkaStorageError.Code
			r.start()
			for range 50 {
				r.source.change(func() { r.fill(1) })
				r.pass(0)
				r.wantSame()
				r.pass(70 * time.Millisecond)
			}
			if all := r.copier.Status(topicID); all[1].Retry.Cause != mirror.Denied || all[2].Retry.Cause != mirror.Failed {
				r.Fatalf("%+v", all)
			}
		})
	}
}

func TestIdlePartitionsAreNotNamedAgain(t *testing.T) {
	withRig(t, kafka4, 200, func(r *rig) {
		r.start()
		r.source.change(func() { r.source.fetches, r.source.named = 0, 0 })
		r.pass(time.Minute)
		r.change(func() { r.fill(1) })
		if s := r.source; s.named != 1 || s.fetches > 130 {
			r.Fatalf("%d fetches named %d partitions", s.fetches, s.named)
		}
		if s := r.copier.Status(topicID)[199]; s.ContactAgeMs < 0 || s.ContactAgeMs > 500 || s.LagMs != 0 {
			r.Fatalf("%+v", s)
		}
	})
}

func TestThrottleLimitsTheLink(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		setRate := func(rate int64) {
			link := r.img.Mirrors().Link("l").Next()
			link.BytesPerSecond = rate
			r.edit(link.Edits())
		}
		r.fill(3000)
		setRate(10_000)
		r.start()
		r.pass(7 * time.Second)
		if s := r.status(); r.source.bytes < 90_000 || r.source.bytes > 110_000 || s.LagMs != 10_000 {
			r.Fatalf("%d bytes in 10 s; %+v", r.source.bytes, s)
		}
		setRate(0)
		r.settle()
		r.wantCaughtUp()
	})
}

func TestObeysTheSourcesQuota(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		r.start()
		r.change(func() { r.source.throttleMs = 20_000 })
		if r.change(func() { r.fill(1) }); r.status().End != 0 {
			r.Fatal("fetched during the throttle time")
		}
		r.pass(20 * time.Second)
		r.wantSame()
	})
}

func TestRunsAheadOfFollowersWithinALimit(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		r.isr, r.tuning.MinFetch, r.tuning.MaxUnreplicated = []int32{1, 2}, 1000, 5000
		r.fill(300)
		r.start()
		log := r.replicas[0].Log()
		if s := r.status(); log.Size() <= 5000 || log.Size() > 7000 || s.End != 0 || s.LagMs == 0 {
			r.Fatalf("%d bytes; %+v", log.Size(), s)
		}
		for range 6 {
			r.replicas[0].Fetched(isr.Fetch{Follower: 2, LeaderEpoch: r.epoch, BrokerEpoch: -1, Offset: log.LogEnd(), Now: time.Now()})
			r.settle()
		}
		r.wantSame()
	})
}

func TestRefusesAnotherCluster(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		r.fill(1)
		link := r.img.Mirrors().Link("l").Next()
		link.SourceClusterID = "another"
		r.edit(link.Edits())
		if r.start(); r.status().Retry.Cause != mirror.WrongSource || r.status().End != 0 {
			r.Fatalf("%+v", r.status())
		}
	})
}

func TestSilentLeaderShowsAsLagAndIsReplaced(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.start()
		if r.change(func() { r.source.hung = 1 }); r.status().LagMs < 2000 {
			r.Fatalf("%+v", r.status())
		}
		r.change(func() { r.source.leader, r.log.epoch = 2, 1; r.fill(1) })
		r.wantSame()
	})
}

func TestDeposedLeaderDoesNotEndADrain(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.fill(3)
		r.start()
		r.change(func() {
			r.source.stale, r.source.staleLog = 1, new(*r.log)
			r.source.leader, r.log.epoch = 2, 1
			r.fill(1)
		})
		if r.enter(mirror.Draining); r.status().Done && r.status().End < 4 {
			r.Fatalf("%+v", r.status())
		}
		if r.change(func() { r.source.stale = 0 }); !r.status().Done {
			r.Fatalf("%+v", r.status())
		}
		r.wantSame()
	})
}

func TestLongLinkGetsLargerFetchesAndMoreConnections(t *testing.T) {
	withRig(t, kafka4, 4, func(r *rig) {
		r.source.roundTrip, r.tuning.MinFetch = 80*time.Millisecond, 1000
		r.fill(5000) // 400 fetches of the smallest size
		r.start()
		r.wantCaughtUp()
		l := r.copier.parts[topicID][0].link
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.fetchers) < 4 {
			r.Fatalf("%d connections", len(l.fetchers))
		}
	})
}

func TestCopiesFromTheLeaderOfASourceThatPrefersFollowers(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.source.redirects = true
		r.fill(3)
		r.start()
		r.wantSame()
	})
}

func TestIgnoresTheLeaderEpochsOfOldMetadata(t *testing.T) {
	withRig(t, release{"2.3", 11, 8}, 1, func(r *rig) {
		r.log.epoch, r.source.epochLag = 5, 1
		r.fill(3)
		r.start()
		r.wantSame()
	})
}

func TestStoresTheLogStartOnceTheDiskHasSpace(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		r.fill(10)
		r.start()
		r.diskFull.Store(true)
		if r.change(func() { r.log.start = 5 }); !strings.Contains(r.status().Retry.Message, "space") {
			r.Fatalf("%+v", r.status())
		}
		r.diskFull.Store(false)
		r.settle()
		if r.wantSame(); r.replicas[0].Log().DurableLogStart() != 5 {
			r.Fatal("the log start is not stored")
		}
	})
}

func TestWaitsForATailInRemoteStorage(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		r.fill(3)
		r.start()
		r.stop()
		var loaded atomic.Bool
		r.read = func(replica *partition.Replica, q partition.ReadRequest) (partition.Read, error) {
			if !loaded.Load() {
				return partition.Read{}, wholelog.ErrPending
			}
			return replica.Read(q)
		}
		r.fill(1)
		if r.start(); r.status().End != 3 || r.status().Retry.Cause != "" {
			r.Fatalf("%+v", r.status())
		}
		loaded.Store(true)
		r.settle()
		r.wantSame()
	})
}

func TestNewCredentialsClearTheLastFailure(t *testing.T) {
	withRig(t, kafka4, 1, func(r *rig) {
		r.source.down = true
		if r.start(); r.status().Retry.Cause == "" {
			r.Fatalf("%+v", r.status())
		}
		link := r.img.Mirrors().Link("l").Next()
		var err error
		link.Source, err = mirror.NewSource(link.Source.Bootstrap(), map[string]string{"sasl.mechanism": "PLAIN"})
		r.check(err)
		r.source.change(func() { r.source.down, r.source.hung = false, 1 }) // no response can clear it
		r.edit(link.Edits())
		if r.settle(); r.status().Retry.Cause != "" {
			r.Fatalf("%+v", r.status())
		}
	})
}
