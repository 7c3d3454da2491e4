package api

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/share"
)

const (
	queueEnableKey = "errors.deadletterqueue.group.enable"
	rejectedText   = "Offset rejected by client."
	exhaustedText  = "Offset delivery count exceeded the threshold."
)

// queueBroker stands in for the leader of the dead-letter queue, and for the controller.
type queueBroker struct {
	mu       sync.Mutex
	refusal  *kerr.Error
	maxBytes int // 0: any size
	// maxDecompressed is max.decompressed.message.bytes. 0: any size
	maxDecompressed int
	maxRequest      int // socket.request.max.bytes. 0: any size
	letters         []string
}

func (b *queueBroker) Close() {}

func (b *queueBroker) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	q, ok := req.(*kmsg.ProduceRequest)
	if !ok || q.Acks != -1 {
		return nil, kerr.InvalidRequest
	}
	var row kmsg.ProduceResponseTopicPartition
	switch raw := q.Topics[0].Partitions[0].Records; {
	case b.maxRequest > 0 && len(raw) > b.maxRequest:
		return nil, &peer.Error{Kind: peer.TooLarge}
	case b.refusal != nil:
		row.ErrorCode = b.refusal.Code
	case b.maxBytes > 0 && len(raw) > b.maxBytes:
		row.ErrorCode = kerr.MessageTooLarge.Code
	default:
		for r, err := range batch.Batch(raw).Records(nil) {
			if err != nil {
				return nil, err
			}
			if b.maxDecompressed > 0 && batch.Batch(raw).Codec() != batch.None && len(r.Value) > b.maxDecompressed {
				row.ErrorCode = kerr.InvalidRecord.Code
				break
			}
			text := fmt.Sprintf("%s=%.3s", r.Key, r.Value)
			for h := range r.Headers.All {
				text += " " + string(h.Value)
			}
			b.letters = append(b.letters, text)
		}
	}
	return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{row}}}}, nil
}

func (b *queueBroker) set(refusal *kerr.Error, maxBytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refusal, b.maxBytes = refusal, maxBytes
}

func (r *shareRig) setShareVersion(level int16) {
	r.change(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureShare, FeatureLevel: level}})
}

func (r *shareRig) addTopic(name string, id byte, enabled string) {
	p := records.NewPartitionRecord()
	p.TopicID, p.PartitionID, p.Replicas, p.ISR, p.Leader = uuid.UUID{15: id}, 0, []int32{2}, []int32{2}, 2
	r.change(records.Versioned{Record: &records.TopicRecord{Name: name, TopicID: p.TopicID}}, records.Versioned{Record: &p})
	r.configureTopic(name, queueEnableKey, enabled)
}

func (r *shareRig) configureTopic(topic, key, value string) {
	r.change(records.Versioned{Record: &records.ConfigRecord{ResourceType: image.ResourceTopic, ResourceName: topic, Name: key, Value: &value}})
}

// letterTest is shareTest for a group that copies to the queue "dlq.q", with a delivery limit of 2.
func letterTest(t *testing.T, batches int, test func(r *shareRig, a *shareMember)) {
	shareTest(t, 1, batches, func(r *shareRig, a, _ *shareMember) {
		r.setShareVersion(image.ShareDeadLetters)
		r.addTopic("dlq.q", 201, "true")
		r.configure(queueNameKey, "dlq.q")
		r.configure(queueCopyKey, "true")
		r.configure("share.delivery.count.limit", "2")
		test(r, a)
	})
}

// expectLetters lets retries happen, and then checks the new letters and the stored start offset.
func (r *shareRig) expectLetters(start int64, want ...string) {
	r.Helper()
	time.Sleep(10 * time.Second)
	synctest.Wait()
	r.queues.mu.Lock()
	defer r.queues.mu.Unlock()
	if !slices.Equal(r.queues.letters, want) || r.store.start(0) != start {
		r.Errorf("got %q and the start offset %d, want %q and %d", r.queues.letters, r.store.start(0), want, start)
	}
	r.queues.letters = nil
}

func (r *shareRig) expectNotice(kind notice.Kind, want bool) {
	r.Helper()
	if all := r.notices.Notices(); slices.ContainsFunc(all, func(n notice.Notice) bool { return n.Kind == kind }) != want {
		r.Errorf("notice %s: want %v, got %+v", kind, want, all)
	}
}

func (r *shareRig) appendValues(codec batch.Codec, values ...[]byte) {
	o := batch.NewOptions()
	o.Codec = codec
	b := batch.NewBuilder(o)
	for _, v := range values {
		b.Append(1000, []byte("k"), v, nil)
	}
	if _, err := r.replica(0).AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9, Acks: partition.AcksLeader}); err != nil {
		r.Fatal(err)
	}
}

func letter(content string, offset, count int, message string) string {
	return fmt.Sprintf("%s t 0 %d g %d %s", content, offset, count, message)
}

func TestOnlyRejectedRecordsBecomeDeadLettersAtOnce(t *testing.T) {
	letterTest(t, 4, func(r *shareRig, a *shareMember) {
		a.fetch(4, 0)
		for offset, kind := range []int8{share.Accept, share.Gap, share.Reject} {
			r.expectError(a.acknowledge(int64(offset), int64(offset), kind), nil)
		}
		r.expectLetters(3, letter("k=v", 2, 1, rejectedText))
		r.configure(queueCopyKey, "false")
		r.expectError(a.acknowledge(3, 3, share.Reject), nil)
		r.expectLetters(4, letter("=", 3, 1, rejectedText))
		r.expectNotice(notice.DeadLettersEmpty, false)
	})
}

func TestEveryWayToExhaustARecordMakesADeadLetter(t *testing.T) {
	for name, end := range map[string]func(*shareMember){
		"release": func(a *shareMember) { a.r.expectError(a.acknowledge(0, 0, share.Release), nil) },
		"timeout": func(*shareMember) { time.Sleep(time.Minute) },
		"leave":   (*shareMember).close,
	} {
		for _, stored := range []int16{1, 4} { // the limit may have been lowered
			t.Run(fmt.Sprint(name, stored), func(t *testing.T) {
				letterTest(t, 1, func(r *shareRig, a *shareMember) {
					r.store.batches = []sharestate.Batch{{Count: stored}}
					a.fetch(1, 0)
					end(a)
					r.expectLetters(1, letter("k=v", 0, int(stored)+1, exhaustedText))
				})
			})
		}
	}
}

func TestADeadLetterIsSentOnlyAfterItIsStored(t *testing.T) {
	letterTest(t, 1, func(r *shareRig, a *shareMember) {
		a.fetch(1, 0)
		r.store.change(func() { r.store.failure = kerr.CoordinatorNotAvailable })
		r.expectError(a.acknowledge(0, 0, share.Reject), kerr.CoordinatorNotAvailable)
		r.expectLetters(0)
		r.store.change(func() { r.store.failure = nil })
		r.expectLetters(1, letter("k=v", 0, 1, rejectedText))
	})
}

func TestDeadLettersWaitForAQueueThatCannotBeUsed(t *testing.T) {
	for name, spoil := range map[string]func(*shareRig){
		"missing":         func(r *shareRig) { r.configure(queueNameKey, "dlq.none") },
		"prefix":          func(r *shareRig) { r.addTopic("orders", 202, "true"); r.configure(queueNameKey, "orders") },
		"not enabled":     func(r *shareRig) { r.configureTopic("dlq.q", queueEnableKey, "false") },
		"few replicas":    func(r *shareRig) { r.queues.set(kerr.NotEnoughReplicasAfterAppend, 0) },
		"denied":          func(r *shareRig) { r.queues.set(kerr.TopicAuthorizationFailed, 0) },
		"far too small":   func(r *shareRig) { r.queues.set(nil, 100) },
		"after downgrade": func(r *shareRig) { r.queues.set(kerr.InvalidRecord, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			letterTest(t, 2, func(r *shareRig, a *shareMember) {
				spoil(r)
				a.fetch(1, 0)
				r.expectError(a.acknowledge(0, 0, share.Reject), nil)
				if strings.HasSuffix(name, "downgrade") {
					r.setShareVersion(1)
				}
				r.expect(a.fetch(1), "p0 1-1x1 [1]")
				r.expectError(a.acknowledge(1, 1, share.Accept), nil)
				a.close()
				r.expectLetters(0)
				r.expectNotice(notice.DeadLettersWaiting, true)

				r.configure(queueNameKey, "dlq.q")
				r.configureTopic("dlq.q", queueEnableKey, "true")
				r.queues.set(nil, 0)
				r.expectLetters(2, letter("k=v", 0, 1, rejectedText))
				r.expectNotice(notice.DeadLettersWaiting, false)
			})
		})
	}
}

func TestDroppedDeadLettersAreReported(t *testing.T) {
	for name, drop := range map[string]func(*shareRig){
		"queue removed": func(r *shareRig) { r.configure(queueNameKey, "") },
		"offsets reset": func(r *shareRig) { r.store.change(func() { r.store.epoch, r.store.starts[0] = 1, 1 }) },
	} {
		t.Run(name, func(t *testing.T) {
			letterTest(t, 1, func(r *shareRig, a *shareMember) {
				r.queues.set(kerr.NotEnoughReplicas, 0)
				a.fetch(1, 0)
				r.expectError(a.acknowledge(0, 0, share.Reject), nil)
				a.close()
				drop(r)
				r.expectLetters(1)
				r.expectNotice(notice.DeadLettersDropped, true)
				if left := r.node.Delivery.Stats().Partitions; len(left) > 0 {
					r.Errorf("still loaded: %+v", left)
				}
			})
		})
	}
}

func TestOnlyARecordThatIsTooLargeLosesItsContent(t *testing.T) {
	letterTest(t, 0, func(r *shareRig, a *shareMember) {
		r.queues.set(nil, 1000) // less than the source's leader expects
		r.appendValues(batch.Gzip, []byte("a"), bytes.Repeat([]byte("b"), 2000), []byte("c"), bytes.Repeat([]byte("d"), 1<<17))
		a.fetch(4, 0)
		r.expectError(a.acknowledge(0, 2, share.Reject), nil)
		r.expectLetters(3, letter("k=a", 0, 1, rejectedText), letter("=", 1, 1, rejectedText), letter("k=c", 2, 1, rejectedText))
		r.expectNotice(notice.DeadLettersEmpty, true)

		r.configureTopic("dlq.q", "max.message.bytes", "1000") // it fits if it is compressed again
		r.expectError(a.acknowledge(3, 3, share.Reject), nil)
		r.expectLetters(4, letter("k=ddd", 3, 1, rejectedText))
	})
}

func TestARecordThatIsTooLargeDecompressedDoesNotStopItsPartition(t *testing.T) {
	letterTest(t, 0, func(r *shareRig, a *shareMember) {
		r.queues.maxDecompressed = 1 << 16
		r.configureTopic("dlq.q", "max.message.bytes", "1000")
		r.appendValues(batch.Gzip, bytes.Repeat([]byte("a"), 1<<17), []byte("b"))
		a.fetch(2, 0)
		r.expectError(a.acknowledge(0, 1, share.Reject), nil)
		r.expectLetters(2, letter("=", 0, 1, rejectedText), letter("k=b", 1, 1, rejectedText))
		r.expectNotice(notice.DeadLettersEmpty, true)
	})
}

func TestDeadLettersAreSplitToFitARequest(t *testing.T) {
	letterTest(t, 0, func(r *shareRig, a *shareMember) {
		r.queues.maxRequest = 1000
		r.appendValues(batch.None, bytes.Repeat([]byte("a"), 500), bytes.Repeat([]byte("b"), 500), bytes.Repeat([]byte("c"), 1000))
		a.fetch(3, 0)
		r.expectError(a.acknowledge(0, 2, share.Reject), nil)
		r.expectLetters(3, letter("k=aaa", 0, 1, rejectedText), letter("k=bbb", 1, 1, rejectedText), letter("=", 2, 1, rejectedText))
	})
}

func TestRetentionDoesNotCancelADeadLetter(t *testing.T) {
	letterTest(t, 4, func(r *shareRig, a *shareMember) {
		r.queues.set(kerr.NotEnoughReplicas, 0)
		a.fetch(2, 0)
		r.expectError(a.acknowledge(0, 0, share.Reject), nil)
		synctest.Wait() // the first attempt, which still finds the record, must be refused
		if _, err := r.replica(0).DeleteRecords(3); err != nil {
			r.Fatal(err)
		}
		r.expect(a.fetch(2), "p0 3-3x1 [3]")
		r.queues.set(nil, 0)
		r.expectLetters(1, letter("=", 0, 1, rejectedText))
		a.fetch(1)
		r.expectError(a.acknowledge(1, 1, share.Reject), nil) // it was locked when it was deleted
		r.expectError(a.acknowledge(3, 3, share.Reject), nil)
		r.expectLetters(2, letter("=", 1, 1, rejectedText), letter("k=v", 3, 1, rejectedText))
		r.expectNotice(notice.DeadLettersEmpty, true)
		a.fetch(1)
		r.expectLetters(4)
	})
}

func TestANewLeaderSendsDeadLettersWithoutAMember(t *testing.T) {
	letterTest(t, 0, func(r *shareRig, _ *shareMember) {
		r.hole(0, 0, 1) // compaction has removed offset 0
		r.addTopic(sharestate.Topic, 203, "false")
		r.store.batches = []sharestate.Batch{{State: sharestate.Archiving, Count: 1}, {First: 1, Last: 1, State: sharestate.Archiving, Count: 2}}
		r.store.failure = kerr.CoordinatorNotAvailable
		r.node.Delivery.Leads(r.replica(0), 4)
		r.expectLetters(0)
		r.store.change(func() { r.store.failure = nil })
		r.expectLetters(2, letter("=", 0, 1, rejectedText), letter("k=v", 1, 2, exhaustedText))
	})
}

// A replica leads before the image with its election is published. The previous image may not have the group's queue.
func TestANewLeaderWaitsForTheImageOfItsElection(t *testing.T) {
	for name, member := range map[string]bool{"with a member": true, "without a member": false} {
		t.Run(name, func(t *testing.T) {
			letterTest(t, 1, func(r *shareRig, a *shareMember) {
				r.addTopic(sharestate.Topic, 203, "false")
				r.configure(queueNameKey, "")
				r.store.batches = []sharestate.Batch{{State: sharestate.Archiving, Count: 1}}
				r.replica(0).Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 6, PartitionEpoch: 6}, r.clock.Now())
				r.node.Delivery.Leads(r.replica(0), 6)
				if member {
					a.fetch(1, 0)
				}
				r.expectLetters(0)
				r.configure(queueNameKey, "dlq.q")
				r.publishElection(6)
				r.expectLetters(1, letter("k=v", 0, 1, rejectedText))
			})
		})
	}
}

func TestNoDeadLetterIsWrittenToItsOwnSourceOrBelowVersion2(t *testing.T) {
	letterTest(t, 2, func(r *shareRig, a *shareMember) {
		r.configure(queueNameKey, "t")
		a.fetch(2, 0)
		r.expectError(a.acknowledge(0, 0, share.Reject), nil)
		r.expectLetters(1)
		r.configure(queueNameKey, "dlq.q")
		r.setShareVersion(1)
		r.expectError(a.acknowledge(1, 1, share.Reject), nil)
		r.expectLetters(2)
		r.expectNotice(notice.DeadLettersDisabled, true)
	})
}

func TestDeadLetterKeepsTheHeadersOfItsRecord(t *testing.T) {
	trace := batch.Header{Key: []byte("trace"), Value: []byte("abc")}
	earlier := batch.Header{Key: []byte("__dlq.errors.offset"), Value: []byte("77")}
	for name, c := range map[string]struct {
		headers []batch.Header
		copies  string
		want    string
	}{
		"copied":     {[]batch.Header{trace, earlier, trace}, "true", "k=v abc abc"},
		"not copied": {[]batch.Header{trace}, "false", "="},
		"too many":   {slices.Repeat([]batch.Header{{Key: []byte{}}}, 100_001), "true", "="},
	} {
		t.Run(name, func(t *testing.T) {
			letterTest(t, 0, func(r *shareRig, a *shareMember) {
				r.configure(queueCopyKey, c.copies)
				b := batch.NewBuilder(batch.NewOptions())
				b.Append(1000, []byte("k"), []byte("v"), c.headers)
				write := partition.AppendRequest{Records: b.Build(), Version: 9, Acks: partition.AcksLeader}
				if _, err := r.replica(0).AppendAsLeader(write); err != nil {
					r.Fatal(err)
				}
				a.fetch(1, 0)
				r.expectError(a.acknowledge(0, 0, share.Reject), nil)
				r.expectLetters(1, letter(c.want, 0, 1, rejectedText))
			})
		})
	}
}
