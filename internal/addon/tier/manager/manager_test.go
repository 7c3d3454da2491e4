package manager

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/epoch"
)

func failing(err error, ops ...string) func(context.Context, string) error {
	return func(_ context.Context, op string) error {
		if slices.ContainsFunc(ops, func(prefix string) bool { return strings.HasPrefix(op, prefix) }) {
			return err
		}
		return nil
	}
}

func hangingPuts(ctx context.Context, op string) error {
	if strings.HasPrefix(op, "put") {
		<-ctx.Done()
	}
	return ctx.Err()
}

// dropLocal applies local retention, and returns the local start.
func (r *rig) dropLocal() int64 {
	r.pass(time.Second)
	_, err := r.replica.Log().Retain(time.Now())
	r.check(err)
	synctest.Wait()
	r.check(r.replica.Log().ResumeRetention(time.Now))
	return r.replica.Log().LocalStart()
}

func TestUploadFollowsARollAndAnIdleSegmentRolls(t *testing.T) {
	run(t, "segment.ms=600000", func(r *rig) {
		r.fill(2)
		r.want(0, 1)
		r.produce()
		r.pass(9 * time.Minute)
		r.want(0, 1)
		r.pass(2 * time.Minute)
		r.want(0, 1, 2)
		if u, a := r.Usage()[0], r.Activity()["t"]; u.Stored.Segments != 3 || u.Pending.Segments != 0 || a.Copies != 3 || a.CopiedBytes != u.Stored.Bytes {
			r.Errorf("%+v, %+v", u, a)
		}
	})
}

func TestSettingsHoldUploadsBack(t *testing.T) {
	run(t, "remote.log.copy.disable=true", func(r *rig) {
		r.fill(3)
		r.want()
		r.set("remote.copy.lag.ms=60000 remote.copy.lag.bytes=1500 remote.log.copy.disable=false")
		r.pass(59 * time.Second)
		r.want(0)
		r.pass(2 * time.Second)
		r.want(0, 1, 2)
	})
}

func TestBrokerDefaultsApply(t *testing.T) {
	run(t, "", func(r *rig) {
		r.setOnBroker("log.remote.copy.lag.ms", "60000", "log.remote.copy.lag.bytes", "500", "log.local.retention.bytes", "1500")
		r.fill(3)
		if r.want(0, 1); r.dropLocal() != 1 {
			r.Errorf("the local log starts at %d", r.dropLocal())
		}
		r.setOnBroker("log.local.retention.ms", "1")
		r.pass(time.Second)
		if r.want(0, 1, 2); r.dropLocal() != 3 {
			r.Errorf("the local log starts at %d", r.dropLocal())
		}
	})
}

func TestCopyQuota(t *testing.T) {
	run(t, "", func(r *rig) {
		r.setOnBroker("remote.log.manager.copy.max.bytes.per.second", "100")
		r.fill(5)
		r.pass(25 * time.Second)
		r.want(0, 1, 2)
		r.setOnBroker("remote.log.manager.copy.max.bytes.per.second", "100000")
		r.pass(time.Second)
		r.want(0, 1, 2, 3, 4)
	})
}

func TestWorkersAreBounded(t *testing.T) {
	for key, l := range map[string]lane{"remote.log.manager.copier.thread.pool.size": copying, "remote.log.manager.expiration.thread.pool.size": purging} {
		run(t, "", func(r *rig) {
			r.setOnBroker(key, "7")
			limits := limitsOf(r.o.Config())
			r.mu.Lock()
			defer r.mu.Unlock()
			for range 9 {
				r.enqueueLocked(&job{member: &member{}, ctx: r.Context()}, l, time.Now())
			}
			if r.dispatchLocked(r.Context(), limits); r.mu.pools[l].workers != 7 || len(r.mu.pools[l].queue) != 2 {
				r.Errorf("%s: %+v", key, r.mu.pools[l])
			}
		})
	}
}

func TestFailedAttemptsAreRemovedAndDoNotCount(t *testing.T) {
	run(t, "retention.bytes=2500 local.retention.ms=1", func(r *rig) {
		r.fill(1)
		r.failStore(failing(io.ErrClosedPipe, "put .rsm-manifest"))
		r.fill(2)
		r.pass(time.Minute)
		if local, start := r.dropLocal(), r.replica.Log().LogStart(); local != 1 || start != 0 || !r.noticed(notice.RemoteCopyFailed, "closed pipe") {
			r.Fatalf("local start %d, log start %d, %+v", local, start, r.notices.Notices())
		}
		r.failStore(nil)
		r.pass(2 * time.Minute)
		r.want(0, 1, 2)
	})
}

func TestHangingUploadEndsAndHoldsNoDeletionUp(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(1)
		r.failStore(hangingPuts)
		r.fill(1)
		_, err := r.replica.DeleteRecords(1)
		r.check(err)
		if r.pass(time.Minute); r.objects() != 0 || r.Usage()[0].WaitMs != 60_000 {
			r.Fatalf("%d objects, %+v", r.objects(), r.Usage())
		}
		r.failStore(nil)
		r.pass(3 * time.Minute)
		if r.want(1); !r.noticed(notice.RemoteCopyFailed, "no progress") || r.Usage()[0].WaitMs != 0 {
			r.Errorf("%+v, %+v", r.notices.Notices(), r.Usage())
		}
	})
}

func TestFailingStoreIsNamedAndBarelyGrowsTheMetadata(t *testing.T) {
	run(t, "", func(r *rig) {
		r.failStore(failing(store.ErrDenied, "put", "probe", "delete"))
		if r.fill(1); !r.noticed(notice.RemoteStoreUnusable, "denies access") {
			r.Fatalf("%+v", r.notices.Notices())
		}
		if r.pass(5 * time.Minute); r.records() > 2*12 {
			r.Errorf("%d records", r.records())
		}
		r.failStore(failing(store.ErrDenied, "probe")) // credentials that may write, but not list
		r.pass(3 * time.Minute)
		if r.want(0); r.noticed(notice.RemoteStoreUnusable, "") {
			r.Error("the store still counts as unusable")
		}
	})
}

func TestLongOutageDoesNotGrowTheMetadata(t *testing.T) {
	for _, ops := range [][]string{{"put"}, {"put .rsm-manifest"}, {"put", "probe", "delete"}} {
		run(t, "", func(r *rig) {
			r.failStore(failing(store.ErrDenied, ops...))
			r.fill(1)
			r.pass(5 * time.Minute)
			before := r.records()
			if r.pass(time.Hour); r.records() != before {
				r.Errorf("%v: %d records have become %d", ops, before, r.records())
			}
			r.failStore(nil)
			r.pass(3 * time.Minute)
			r.want(0)
		})
	}
}

func TestAnyLostRequestOrResponseIsSurvived(t *testing.T) {
	for lost := range int32(8) {
		run(t, "", func(r *rig) {
			var writes atomic.Int32
			r.failRequests(func(req kmsg.Request) (bool, error) {
				if _, ok := req.(*kmsg.ProduceRequest); ok && writes.Add(1) == 1+lost/2 {
					return lost%2 == 0, io.EOF
				}
				return true, nil
			})
			r.fill(1)
			r.pass(2 * time.Minute)
			r.want(0)
			_, err := r.replica.DeleteRecords(1)
			r.check(err)
			r.pass(time.Minute)
			r.want()
			states := map[uuid.UUID]tier.State{}
			for _, b := range r.batches {
				for record := range b.Records(r.o.Buffers.Get()) {
					s, err := tier.ParseRecord(record.Value)
					r.check(err)
					if old, known := states[s.ID]; known && !old.Precedes(s.State) || !known && s.State != tier.CopyStarted {
						r.Errorf("loss %d: state %d follows %d", lost, s.State, old)
					}
					states[s.ID] = s.State
				}
			}
		})
	}
}

func TestDeposedLeaderRemovesWhatItUploadedTooLate(t *testing.T) {
	run(t, "", func(r *rig) {
		resume := make(chan struct{})
		r.failStore(func(context.Context, string) error { <-resume; return nil })
		r.fill(1)
		view, _ := r.View(topicID, 0)
		s := *view.Segments()[0]
		for _, s.State = range []tier.State{tier.DeleteStarted, tier.DeleteFinished} {
			r.appendRecord(tier.AppendRecord(nil, &s))
		}
		r.pass(time.Second)
		close(resume)
		r.pass(time.Second)
		if r.want(0); r.records() != 5 {
			r.Errorf("%d records", r.records())
		}
	})
}

func TestLeaderThatStepsDownFinishesNothing(t *testing.T) {
	run(t, "", func(r *rig) {
		r.failStore(hangingPuts)
		r.fill(1)
		r.follow(1)
		r.failStore(nil)
		if r.pass(time.Hour); r.records() != 1 || r.objects() != 0 {
			r.Fatalf("%d records, %d objects", r.records(), r.objects())
		}
		r.lead(2, 1)
		r.pass(2 * time.Minute)
		r.want(0)
	})
}

func TestRetentionGoesByTheGuardedClockAndValidSettings(t *testing.T) {
	run(t, "retention.ms=600000 local.retention.ms=1", func(r *rig) {
		r.fill(2)
		r.dropLocal()
		r.locked(func() { r.frozen = time.Now() })
		r.pass(time.Hour)
		r.want(0, 1)
		r.set("retention.bytes=much")
		r.pass(time.Second)
		r.locked(func() { r.frozen = time.Time{} })
		r.fill(1)
		r.want(0, 1, 2)
		r.set("retention.bytes=-1")
		r.pass(time.Second)
		r.want(2)
		r.pass(10 * time.Minute)
		if r.want(); r.replica.Log().LogStart() != 3 {
			r.Errorf("the log starts at %d", r.replica.Log().LogStart())
		}
	})
}

func TestObjectsStayUntilTheFollowersHaveTheLogStart(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		r.lead(1, 1, 2)
		_, err := r.replica.DeleteRecords(1)
		r.check(err)
		r.pass(time.Hour)
		r.want(0, 1)
		r.lead(2, 1)
		r.pass(time.Second)
		r.want(1)
	})
}

func TestTurningTieringOffAndOnAgain(t *testing.T) {
	run(t, "local.retention.bytes=1000", func(r *rig) {
		r.fill(3)
		r.dropLocal()
		r.failStore(failing(errors.New("no controller"), "catch up"))
		r.set("remote.log.delete.on.disable=true remote.storage.enable=false")
		r.pass(time.Minute)
		r.want(0, 1, 2)
		r.failStore(nil)
		r.pass(time.Minute)
		r.want()
		r.set("remote.storage.enable=true")
		r.pass(time.Second)
		r.want(2)
	})
}

func TestAnyReplicaDeletesTheSegmentsOfADeletedTopic(t *testing.T) {
	for leader, wait := range map[int32]time.Duration{1: time.Minute, 2: 2 * time.Minute} {
		run(t, "", func(r *rig) {
			r.fill(2)
			change := records.NewPartitionChangeRecord()
			change.TopicID, change.PartitionID, change.Leader = topicID, 0, leader
			r.replay(&change)
			r.replay(&records.RemoveTopicRecord{TopicID: topicID})
			r.follow(1)
			if r.pass(wait - time.Second); r.objects() != 6 {
				r.Fatalf("%d objects within the delay", r.objects())
			}
			r.pass(2 * time.Second)
			r.want()
			change.TopicID, change.Leader = metadataID, 2
			r.replay(&change)
			r.pass(2 * time.Minute)
			r.mu.Lock()
			defer r.mu.Unlock()
			if len(r.mu.feeds) > 0 || r.tasks.Load() > 0 {
				r.Errorf("%d feeds and %d tasks are left", len(r.mu.feeds), r.tasks.Load())
			}
		})
	}
}

func TestLostMetadataIsReportedAndDeletesNothing(t *testing.T) {
	for _, recreated := range []bool{false, true} {
		run(t, "local.retention.ms=1", func(r *rig) {
			r.fill(2)
			r.dropLocal()
			if recreated {
				r.replay(&records.RemoveTopicRecord{TopicID: metadataID})
				r.pass(time.Second)
				if _, loaded := r.View(topicID, 0); loaded || r.created == 0 {
					r.Fatalf("loaded: %t, %d creations", loaded, r.created)
				}
			}
			if r.locked(func() { r.batches = nil }); recreated {
				r.createTopic(tier.MetadataTopic, uuid.UUID{3})
			}
			r.pass(time.Hour)
			if r.objects() != 6 || r.replica.Log().LogStart() != 0 || !r.noticed(notice.RemoteMetadataDamaged, "") || !r.noticed(notice.RemoteSegmentsUnknown, "") {
				r.Errorf("%d objects, log start %d, %+v", r.objects(), r.replica.Log().LogStart(), r.notices.Notices())
			}
		})
	}
}

func TestViewIsLoadedOnlyAtTheEndOfItsMetadata(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		r.replay(&records.RemoveTopicRecord{TopicID: metadataID})
		r.pass(time.Second)
		r.failRequests(func(req kmsg.Request) (bool, error) {
			if fetch, ok := req.(*kmsg.FetchRequest); ok && fetch.Topics[0].Partitions[0].FetchOffset == 3 {
				return false, io.EOF
			}
			return true, nil
		})
		r.createTopic(tier.MetadataTopic, uuid.UUID{3})
		r.pass(time.Minute)
		if _, loaded := r.View(topicID, 0); loaded || r.records() != 4 || !r.noticed(notice.RemoteMetadataUnavailable, "") {
			r.Fatalf("loaded: %t, %d records, %+v", loaded, r.records(), r.notices.Notices())
		}
		r.failRequests(nil)
		r.pass(time.Second)
		r.want(0, 1)
	})
}

func TestForeignRecordsAreReportedAndLeftAlone(t *testing.T) {
	run(t, "", func(r *rig) {
		r.appendRecord([]byte("hello"))
		r.appendRecord(tier.AppendRecord(nil, &tier.Segment{Partition: tier.Partition{TopicID: uuid.UUID{9}, Topic: "old"}, Epochs: epoch.History{{}}}))
		r.fill(1)
		r.pass(time.Hour)
		if r.want(0); r.records() != 4 || !r.noticed(notice.RemoteMetadataDamaged, "skipped") || !r.noticed(notice.RemoteOrphans, "") {
			r.Errorf("%d records, %+v", r.records(), r.notices.Notices())
		}
	})
}

func TestTopicOf(t *testing.T) {
	const prefix = "rlmm.config.remote.log.metadata.topic."
	read := func(text string) (Topic, error) {
		s, _, err := config.Load("server.properties", []byte("weir.remote.storage.url=file:///b\n"+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return TopicOf(s)
	}
	got, err := read(prefix + "num.partitions=7\n" + prefix + "replication.factor=2\n" + prefix + "min.isr=1\n")
	if err != nil || got.Partitions != 7 || got.Replicas != 2 || got.Configs["min.insync.replicas"] != "1" || got.Configs["retention.ms"] != "-1" {
		t.Errorf("%+v, %v", got, err)
	}
	for _, key := range []string{prefix + "num.partitions", prefix + "min.isr"} {
		if _, err := read(key + "=0\n"); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: %v", key, err)
		}
	}
}
