package api

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/share"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// expect compares a response with a text like "p0 2-3x1 [2 3]": partition, acquired ranges with delivery counts, and the last
// offsets of the batches that were sent.
func (r *shareRig) expect(res *kmsg.ShareFetchResponse, want string) {
	r.Helper()
	var got []string
	for _, code := range errorCodes(res) {
		got = append(got, kerr.TypedErrorForCode(code).Message)
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			if len(p.AcquiredRecords) == 0 && len(p.Records) == 0 {
				continue
			}
			got = append(got, fmt.Sprint("p", p.Partition))
			for _, a := range p.AcquiredRecords {
				got = append(got, fmt.Sprintf("%d-%dx%d", a.FirstOffset, a.LastOffset, a.DeliveryCount))
			}
			var sent []int64
			for rest := p.Records; len(rest) > 0; {
				size, _, err := batch.EntryLen(rest)
				if err != nil {
					r.Fatal(err)
				}
				sent, rest = append(sent, batch.Entry(rest[:size]).LastOffset()), rest[size:]
			}
			got = append(got, fmt.Sprint(sent))
		}
	}
	if text := strings.Join(got, " "); text != want {
		r.Errorf("got %q, want %q", text, want)
	}
}

func (r *shareRig) expectError(got, want error) {
	r.Helper()
	if !errors.Is(got, want) {
		r.Errorf("got %v, want %v", got, want)
	}
}

// shareTest runs a test with so many partitions, each with so many batches of one record.
func shareTest(t *testing.T, partitions int32, batches int, test func(r *shareRig, a, b *shareMember)) {
	synctest.Test(t, func(t *testing.T) {
		r := newShareRig(t, partitions)
		for p := range partitions {
			for range batches {
				r.append(p)
			}
		}
		test(r, r.member("a"), r.member("b"))
	})
}

func TestShareFetchSendsOnlyAcquiredBatches(t *testing.T) {
	for _, age := range []time.Duration{0, time.Minute} { // old batches are verified, and fresh ones are not
		shareTest(t, 1, 8, func(r *shareRig, a, b *shareMember) {
			time.Sleep(age)
			r.expect(a.fetch(3, 0), "p0 0-2x1 [0 1 2]")
			r.expect(b.fetch(2, 0), "p0 3-4x1 [3 4]")
			r.expectError(a.acknowledge(1, 1, share.Release), nil)
			r.expectError(a.acknowledge(3, 3, share.Accept), kerr.InvalidRecordState)
			r.expect(b.fetch(2), "p0 1-1x2 5-5x1 [1 5]")
			small := a.request(10)
			small.MaxBytes = int32(len(records1()) + 10)
			r.expect(r.send(small).(*kmsg.ShareFetchResponse), "p0 6-6x1 [6]")
		})
	}
}

func TestSharePartitionsTakeTurns(t *testing.T) {
	shareTest(t, 3, 0, func(r *shareRig, a, _ *shareMember) {
		r.expect(a.fetch(1, 0, 1, 2), "")
		for p := range int32(9) {
			r.append(p % 3)
		}
		r.expect(a.fetch(1), "p0 0-0x1 [0]")
		r.expect(a.fetch(4), "p1 0-2x1 [0 1 2] p2 0-0x1 [0]")
		r.expect(a.fetch(1), "p0 1-1x1 [1]")
		r.expect(a.fetch(1), "p2 1-1x1 [1]")
	})
}

func TestShareFetchWaitsForMinBytesAndForTheCoordinator(t *testing.T) {
	shareTest(t, 1, 1, func(r *shareRig, a, _ *shareMember) {
		r.store.failure = kerr.CoordinatorNotAvailable
		r.expect(a.fetch(1, 0), "")
		r.store.change(func() { r.store.failure = kerr.InvalidRequest })
		r.expect(a.fetch(1), "UNKNOWN_SERVER_ERROR")
		r.store.change(func() { r.store.failure = nil })
		req, done := a.request(10), make(chan kmsg.Response)
		req.MinBytes, req.MaxWaitMillis = int32(2*len(records1())), 5000
		go func() { done <- r.send(req) }()
		time.Sleep(4 * time.Second)
		r.append(0)
		r.expect((<-done).(*kmsg.ShareFetchResponse), "p0 0-1x1 [0 1]")
	})
}

func TestWaitingShareFetchWakes(t *testing.T) {
	shareTest(t, 1, 0, func(r *shareRig, a, b *shareMember) {
		waits := func(m *shareMember, event func(), want string) {
			r.Helper()
			done, began := make(chan *kmsg.ShareFetchResponse), time.Now()
			go func() { done <- m.fetch(10, 0) }()
			synctest.Wait()
			event()
			if r.expect(<-done, want); time.Since(began) > 0 {
				r.Errorf("%q came after %v", want, time.Since(began))
			}
		}
		waits(a, func() { r.append(0) }, "p0 0-0x1 [0]")
		waits(b, func() { r.expectError(a.acknowledge(0, 0, share.Release), nil) }, "p0 0-0x2 [0]")
		r.expectError(b.acknowledge(0, 0, share.Accept), nil)
		waits(b, func() { r.append(0) }, "p0 1-1x1 [1]")
		waits(a, b.close, "p0 1-1x2 [1]")
		waits(a, func() { r.replica(0).Follow(2, 5, 5) }, "NOT_LEADER_FOR_PARTITION")
		if hint := a.fetch(1).Topics[0].Partitions[0].CurrentLeader; hint.LeaderID != 2 || hint.LeaderEpoch != 5 {
			r.Errorf("leader hint %+v", hint)
		}
		r.expectError(a.acknowledge(1, 1, share.Accept), kerr.NotLeaderForPartition)
		r.change(records.Versioned{Record: &records.RemoveTopicRecord{TopicID: rigTopic}})
		r.expect(a.fetch(1), "UNKNOWN_TOPIC_ID")
	})
}

func TestShareLocksExpireUnlessRenewed(t *testing.T) {
	shareTest(t, 1, 2, func(r *shareRig, a, b *shareMember) {
		r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
		time.Sleep(20 * time.Second)
		r.expectError(a.acknowledge(1, 1, share.Renew), nil)
		time.Sleep(9500 * time.Millisecond)
		r.expect(b.fetch(2, 0), "p0 0-0x2 [0]")
		r.expectError(a.acknowledge(0, 0, share.Accept), kerr.InvalidRecordState)
		time.Sleep(19500 * time.Millisecond)
		r.expect(b.fetch(2), "p0 1-1x2 [1]")
		if s := r.node.Delivery.Stats(); s.Sessions != 2 || s.Acknowledged[share.Renew] != 1 || s.Partitions[0].Expired != 2 {
			r.Errorf("%+v", s)
		}
		a.close()
		b.close()
		synctest.Wait()
		if s := r.node.Delivery.Stats(); s.Sessions != 0 || s.SessionPartitions != 0 || len(s.Partitions) != 0 {
			r.Errorf("after the last member: %+v", s)
		}
	})
}

func TestShareAcknowledgementWaitsForTheStore(t *testing.T) {
	shareTest(t, 1, 2, func(r *shareRig, a, b *shareMember) {
		r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
		held, done := make(chan struct{}), make(chan error, 1)
		r.store.change(func() { r.store.held = held })
		go func() { done <- a.acknowledge(1, 1, share.Release) }()
		if r.expect(b.fetch(2, 0), ""); len(done) > 0 {
			r.Error("confirmed before it was stored")
		}
		close(held)
		r.expectError(<-done, nil)
		r.expect(b.fetch(2), "p0 1-1x2 [1]")

		r.store.change(func() { r.store.failure = kerr.CoordinatorNotAvailable })
		r.expectError(a.acknowledge(0, 0, share.Accept), kerr.CoordinatorNotAvailable)
		r.store.change(func() { r.store.failure = nil })
		if time.Sleep(2 * time.Second); r.store.start(0) != 1 {
			r.Errorf("the failed write was not repeated: %+v", r.store.updates)
		}
	})
}

func TestShareLeaderNoticesAlteredOffsets(t *testing.T) {
	shareTest(t, 1, 4, func(r *shareRig, a, b *shareMember) {
		alter := func(start int64) {
			r.store.change(func() { r.store.epoch, r.store.starts[0] = r.store.epoch+1, start })
		}
		r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
		alter(3)
		r.expectError(a.acknowledge(0, 1, share.Accept), kerr.NotLeaderForPartition)
		r.expect(a.fetch(2), "p0 3-3x1 [3]")
		alter(1)
		r.expect(b.fetch(1, 0), "p0 1-1x1 [1]")
	})
}

func TestShareAutoOffsetReset(t *testing.T) {
	for reset, want := range map[string]int64{"earliest": 1, "latest": 3, "by_duration:P20000D": 1, "by_duration:PT1H": 3} {
		shareTest(t, 1, 3, func(r *shareRig, a, _ *shareMember) {
			if _, err := r.replica(0).DeleteRecords(1); err != nil {
				r.Fatal(err)
			}
			r.store.starts[0] = -1
			r.configure("share.auto.offset.reset", reset)
			if a.fetch(1, 0); r.store.start(0) != want {
				r.Errorf("%s: the stored start offset is %d, want %d", reset, r.store.start(0), want)
			}
		})
	}
}

// txnBatch returns a batch of one record in a producer's transaction, or with end the transaction's marker.
func txnBatch(producerID int64, end *records.EndTxn) batch.Batch {
	o := batch.NewOptions()
	o.LeaderEpoch, o.ProducerID, o.ProducerEpoch, o.Transactional, o.Control = 4, producerID, 0, true, end != nil
	key, value := []byte("k"), []byte("v")
	if end != nil {
		key, value = end.ControlKey(), end.ControlValue()
	} else {
		o.BaseSequence = 0
	}
	b := batch.NewBuilder(o)
	b.Append(1000, key, value, nil)
	return b.Build()
}

func TestShareFetchSkipsWhatIsNotForDelivery(t *testing.T) {
	for isolation, want := range map[string]string{
		"read_committed":   "p0 1-1x1 10-12x1 [1 2 3 12]",
		"read_uncommitted": "p0 0-1x1 10-13x1 [0 1 2 3 12 13]",
	} {
		shareTest(t, 1, 0, func(r *shareRig, a, _ *shareMember) {
			r.configure("share.isolation.level", isolation)
			log := r.replica(0).Log()
			put := func(b batch.Batch) {
				b.SetBaseOffset(log.LogEnd())
				if _, err := log.Append(b, storage.Append{LeaderEpoch: 4, Origin: producer.OriginReplication, TxnVersion: -1}); err != nil {
					r.Fatal(err)
				}
			}
			put(txnBatch(7, nil))
			put(txnBatch(8, nil))
			put(txnBatch(7, &records.EndTxn{}))
			put(txnBatch(8, &records.EndTxn{Commit: true}))
			r.hole(0, 10, 2)
			put(txnBatch(9, nil))
			log.SetHighWatermark(log.LogEnd())
			r.expect(a.fetch(100, 0), want)
			if isolation == "read_committed" {
				r.expectError(a.acknowledge(1, 1, share.Accept), nil)
				if r.store.start(0) != 10 {
					r.Errorf("the start offset is %d", r.store.start(0))
				}
			}
		})
	}
}

func TestShareSessionErrors(t *testing.T) {
	shareTest(t, 1, 1, func(r *shareRig, a, b *shareMember) {
		type request = kmsg.ShareFetchRequest
		r.expect(a.fetch(0, 0), "")
		unknown := make([]kmsg.ShareFetchRequestTopicPartition, 2000)
		for i := range unknown {
			unknown[i].Partition = int32(i)
		}
		for _, c := range []struct {
			want string
			edit func(*request)
		}{
			{"INVALID_SHARE_SESSION_EPOCH", func(q *request) { q.MemberID, q.ShareSessionEpoch = &a.id, 2 }},
			{"SHARE_SESSION_NOT_FOUND", func(q *request) { q.ShareSessionEpoch = 1 }},
			{"SHARE_SESSION_NOT_FOUND", func(q *request) { q.ShareSessionEpoch = -1 }},
			{"SHARE_SESSION_LIMIT_REACHED", func(q *request) { q.Topics[0].Partitions = unknown }},
			{"INVALID_REQUEST", func(q *request) { q.GroupID = nil }},
			{"INVALID_REQUEST", func(q *request) { q.MemberID = new(strings.Repeat("m", 37)) }},
			{"INVALID_REQUEST", func(q *request) { q.IsRenewAck = true }},
			{"INVALID_REQUEST", func(q *request) { q.ShareAcquireMode = 2 }},
			{"INVALID_REQUEST", func(q *request) { q.MaxRecords = -1 }},
			{"INVALID_REQUEST", func(q *request) {
				q.Topics[0].Partitions[0].AcknowledgementBatches = make([]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch, 1)
			}},
		} {
			req := r.member("x").request(1, 0)
			c.edit(req)
			r.expect(r.send(req).(*kmsg.ShareFetchResponse), c.want)
		}
		r.expectError(b.acknowledge(0, 0, share.Accept), kerr.InvalidShareSessionEpoch)
		r.expect(r.member("c").fetch(0), "")
		r.expect(r.member("d").fetch(0), "")
		r.expect(r.member("e").fetch(0), "SHARE_SESSION_LIMIT_REACHED")
		r.expect(a.fetch(1), "p0 0-0x1 [0]")
	})
}

func TestShareSessionIsAuthorizedWithEveryRequest(t *testing.T) {
	shareTest(t, 1, 2, func(r *shareRig, a, _ *shareMember) {
		r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
		r.grants = &grants{}
		r.expect(r.member("a").fetch(1, 0), "GROUP_AUTHORIZATION_FAILED")
		r.grants.allow("ANONYMOUS", "READ GROUP g")
		r.expect(a.fetch(1), "TOPIC_AUTHORIZATION_FAILED")
		r.expectError(a.acknowledge(0, 0, share.Accept), kerr.TopicAuthorizationFailed)
		r.grants.allow("ANONYMOUS", "READ TOPIC t")
		r.expectError(a.acknowledge(0, 0, share.Accept), nil)
		r.expect(a.fetch(1), "p0 1-1x1 [1]")
	})
}

func TestFirstRecordsSurviveAHandoverBetweenMembers(t *testing.T) {
	for _, forget := range []bool{true, false} {
		shareTest(t, 1, 0, func(r *shareRig, a, b *shareMember) {
			r.store.starts[0] = -1
			r.expect(a.fetch(1, 0), "")
			synctest.Wait()
			if r.store.start(0) != 0 { // the next leader would choose again
				r.Errorf("the empty partition has the start offset %d", r.store.start(0))
			}
			if forget {
				req := a.request(1)
				req.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: rigTopic, Partitions: []int32{0}}}
				r.send(req)
			} else {
				a.close()
			}
			synctest.Wait()
			r.append(0)
			r.expect(b.fetch(1, 0), "p0 0-0x1 [0]")
		})
	}
}

// The state epochs of a group that is deleted and created again start anew, so they do not fence its earlier life.
func TestLeftoverLocksDoNotMoveARecreatedGroup(t *testing.T) {
	for _, expire := range []bool{true, false} {
		shareTest(t, 1, 4, func(r *shareRig, a, b *shareMember) {
			r.store.epoch = 2
			r.expect(a.fetch(4, 0), "p0 0-3x1 [0 1 2 3]")
			r.expectError(a.acknowledge(0, 2, share.Accept), nil)
			time.Sleep(5 * time.Second)
			r.store.change(func() { r.store.epoch, r.store.starts[0] = 1, 0 })
			if expire {
				time.Sleep(time.Minute)
			} else {
				a.close()
				synctest.Wait()
			}
			r.expect(b.fetch(4, 0), "p0 0-3x1 [0 1 2 3]")
		})
	}
}

func TestLeaderDropsLocksOfADeletedGroup(t *testing.T) {
	shareTest(t, 1, 1, func(r *shareRig, a, _ *shareMember) {
		r.expect(a.fetch(1, 0), "p0 0-0x1 [0]")
		r.store.change(func() { r.store.failure = kerr.InvalidRequest })
		time.Sleep(time.Minute)
		if s := r.node.Delivery.Stats(); len(s.Partitions) != 0 || s.FailedLoads+s.FailedWrites != 1 {
			r.Errorf("%+v", s)
		}
	})
}
