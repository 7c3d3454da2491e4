package api

import (
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/isr"
)

// An answer that would name a leader which has just died waits for another one, for as long as there is hope.
func TestMetadataWaitsForAnotherLeader(t *testing.T) {
	for name, x := range map[string]struct {
		elected time.Duration // when another leader is there; 0: never
		doubt   time.Duration // how long the leader is doubted
		topic   string        // that is asked for; "": all
		after   time.Duration
		leader  int32
	}{
		"elected":       {50 * time.Millisecond, time.Second, "t", 50 * time.Millisecond, 2},
		"all topics":    {50 * time.Millisecond, time.Second, "", 50 * time.Millisecond, 2},
		"not elected":   {0, 500 * time.Millisecond, "t", 500 * time.Millisecond, 1},
		"not doubted":   {50 * time.Millisecond, 0, "t", 0, 1},
		"another topic": {50 * time.Millisecond, time.Second, "other", 0, -1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, 1, 1, 2)
				for id := range int32(2) {
					b := records.NewRegisterBrokerRecord()
					b.BrokerID, b.Fenced, b.EndPoints = id+1, false, []records.RegisterBrokerRecordEndPoint{{Host: "h", Port: 1}}
					r.change(records.Versioned{Record: &b})
				}
				began := time.Now()
				m := &Metadata{Images: r.images, Clock: clock.System{}, Doubted: func(b *image.Broker) bool { return b.ID == 1 && time.Since(began) < x.doubt }}
				if x.elected > 0 {
					time.AfterFunc(x.elected, func() {
						c := records.NewPartitionChangeRecord()
						c.TopicID, c.PartitionID, c.Leader = rigTopic, 0, 2
						r.change(records.Versioned{Record: &c})
					})
				}
				req := kmsg.NewPtrMetadataRequest()
				req.Version = 12
				if x.topic != "" {
					req.Topics = []kmsg.MetadataRequestTopic{{Topic: &x.topic}}
				}
				res := m.Handle(t.Context(), r.call(), req).(wire.Message).Response.(*kmsg.MetadataResponse)
				if took := time.Since(began); took < x.after || took > x.after+doubtLook {
					t.Errorf("answered after %v, want %v", took, x.after)
				}
				got := int32(-1)
				if p := res.Topics[0].Partitions; len(p) > 0 {
					got = p[0].Leader
				}
				if got != x.leader {
					t.Errorf("leader %d, want %d", got, x.leader)
				}
				time.Sleep(x.elected) // the timer ends within the bubble
			})
		})
	}
}

// While a leader is doubted, the topics are looked at once for each image.
func TestDoubtLooksAtTopicsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1, 2)
		r.register(1, 2)
		began, looks := time.Now(), 0
		topics := func(i *image.Image) iter.Seq[*image.Topic] { looks++; return i.Topics() }
		time.AfterFunc(300*time.Millisecond, func() { r.register(3) })
		img := settled(t.Context(), clock.System{}, r.images, func(b *image.Broker) bool { return b.ID == 1 && time.Since(began) < time.Second }, topics)
		if took := time.Since(began); took < time.Second || took > time.Second+doubtLook || looks != 2 || img != r.images.Image() {
			t.Errorf("after %v, looked %d times", took, looks)
		}
	})
}

// A producer may know of a new leader before that does itself. It is not sent away when the old one has just died.
func TestProduceBeforeTheNewLeaderKnows(t *testing.T) {
	for name, x := range map[string]struct {
		doubt time.Duration // how long the old leader is doubted
		code  int16
		after time.Duration
	}{
		"the old one has died":  {time.Second, 0, 50 * time.Millisecond},
		"it seems to be alive":  {0, kerr.NotLeaderForPartition.Code, 0},
		"nobody else is chosen": {30 * time.Millisecond, kerr.NotLeaderForPartition.Code, 30 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, 1, 1, 2)
				r.register(1, 2)
				leads := func(id int32) {
					c := records.NewPartitionChangeRecord()
					c.TopicID, c.PartitionID, c.Leader = rigTopic, 0, id
					r.change(records.Versioned{Record: &c})
				}
				r.replica(0).Follow(2, 5, 5)
				leads(2)
				began := time.Now()
				time.AfterFunc(50*time.Millisecond, func() {
					r.replica(0).Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 6, PartitionEpoch: 6}, r.clock.Now())
					leads(1)
				})
				p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock, Doubted: func(b *image.Broker) bool { return b.ID == 2 && time.Since(began) < x.doubt }}
				row := r.rows(p.Handle(t.Context(), r.call(), produceRequest(1, 0)))[0]
				if took := time.Since(began); row.ErrorCode != x.code || took < x.after || took > x.after+doubtLook {
					t.Errorf("answered %v after %v, want %v after %v", kerr.ErrorForCode(row.ErrorCode), took, kerr.ErrorForCode(x.code), x.after)
				}
				time.Sleep(time.Second) // the timer ends within the bubble
			})
		})
	}
}

func TestTransferHoldsOnlyRequestsForWhatMoves(t *testing.T) {
	const transfer = time.Second
	for name, c := range map[string]struct {
		req   kmsg.Request
		held  time.Duration
		codes []int16
	}{
		"the moving topic": {req: sample(kmsg.Metadata, 12), held: transfer},
		"another topic": {req: &kmsg.MetadataRequest{
			Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new("other")}},
		}},
		"the moving partition": {req: writeTo("t", 0), held: transfer},
		"another partition":    {req: writeTo("t", 1), codes: []int16{kerr.NotLeaderForPartition.Code}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newSecuredRig(t)
			r.rig = newRig(t, 2, 1, 2)
			r.register(1, 2)
			r.addLedTopic("other")
			r.node.Images = r.images
			r.node.Replicas = r.replicas
			r.node.Moving = func() map[uuid.UUID]bool { return map[uuid.UUID]bool{rigTopic: true} }
			r.replica(0).Follow(2, 5, 5)
			r.replica(1).Follow(2, 5, 5)
			r.replica(0).SetTakingOver(true)
			end := time.AfterFunc(transfer, func() {
				alone := []int32{1}
				r.replica(0).Lead(isr.Assignment{Replicas: alone, ISR: alone, LeaderEpoch: 6}, r.clock.Now())
				r.change()
			})
			defer end.Stop()

			began := time.Now()
			r.expect(name, r.ask("root", c.req), c.codes...)
			if held := time.Since(began); held != c.held {
				t.Errorf("%s: the request was held for %v, want %v", name, held, c.held)
			}
		})
	}
}
