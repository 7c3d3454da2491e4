package api

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

func TestProducerOfANewTopicIsNotSentToASilentLeader(t *testing.T) {
	const failover = 600 * time.Millisecond
	for name, c := range map[string]struct {
		self       int32
		pending    time.Duration
		wantWait   time.Duration
		wantLeader int32
		wantPings  []int32
	}{
		"the leader responds":       {self: 2, wantLeader: 1, wantPings: []int32{1}},
		"the leader is slow":        {2, 100 * time.Millisecond, 100 * time.Millisecond, 1, []int32{1}},
		"the leader is replaced":    {2, time.Second, failover, 2, []int32{1}},
		"this broker is the leader": {self: 1, pending: time.Second, wantLeader: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, 1, 1)
				r.register(1, 2)
				began := time.Now()
				var pings []int32
				m := &Metadata{
					NodeID: c.self, Images: r.images, Clock: clock.System{}, Waits: r.newWaits(), AutoCreate: true,
					Controller: topicCreator(func(name string) int16 {
						r.addLedTopic(name)
						return 0
					}),
					Ping: func(broker int32) func() bool {
						pings = append(pings, broker)
						return func() bool { return time.Since(began) < c.pending }
					},
				}
				election := time.AfterFunc(failover, func() {
					change := records.NewPartitionChangeRecord()
					change.TopicID, change.PartitionID, change.Leader = uuid.UUID{1}, 0, 2
					r.change(records.Versioned{Record: &change})
				})
				defer election.Stop()

				for range 2 { // the topic is new only to the first request
					got := r.describeTopic(m, 12, kmsg.MetadataRequestTopic{Topic: new("new")}).Partitions[0].Leader
					if waited := time.Since(began); got != c.wantLeader || waited != c.wantWait {
						t.Errorf("got leader %d after %v, want %d after %v", got, waited, c.wantLeader, c.wantWait)
					}
				}
				if !slices.Equal(pings, c.wantPings) {
					t.Errorf("pinged %v, want %v", pings, c.wantPings)
				}
			})
		})
	}
}
