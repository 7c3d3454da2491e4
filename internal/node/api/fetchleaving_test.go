package api

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication/isr"
)

func TestLeavingBrokerRedirectsAWaitingConsumer(t *testing.T) {
	for name, test := range map[string]struct {
		leads, stopping, fenced bool
		returned, reelected     bool
		want                    error
	}{
		"active follower":   {},
		"stopping leader":   {leads: true, stopping: true},
		"stopping follower": {stopping: true, want: kerr.NotLeaderForPartition},
		"fenced follower":   {fenced: true, want: kerr.NotLeaderForPartition},
		"returned follower": {returned: true, want: kerr.NotLeaderForPartition},
		"returned leader":   {returned: true, reelected: true, want: kerr.NotLeaderForPartition},
		"unmoved leader":    {returned: true, leads: true},
		"reelected leader":  {reelected: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, 1)
			self := records.NewRegisterBrokerRecord()
			self.BrokerID, self.Fenced = 1, false
			r.change(records.Versioned{Record: &self})
			q := fetchQuery{order: []int32{0}}.request()
			q.ReplicaState.ID, q.MinBytes, q.MaxWaitMillis = -1, 1, 5000
			q.Topics[0].Partitions[0].CurrentLeaderEpoch = -1
			response := make(chan wire.Response)
			go func() { response <- r.fetcher().Handle(t.Context(), r.call(), q) }()
			synctest.Wait()
			if !test.leads {
				r.replica(0).Follow(2, 5, 5)
			}
			synctest.Wait() // a replica changes before the image does
			if test.fenced || test.stopping {
				self.Fenced, self.InControlledShutdown = test.fenced, test.stopping
				r.change(records.Versioned{Record: &self})
			}
			if test.returned {
				r.change(records.Versioned{Record: &records.FenceBrokerRecord{ID: 1}},
					records.Versioned{Record: &records.UnfenceBrokerRecord{ID: 1}})
			}
			if test.reelected {
				next := isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 6, PartitionEpoch: 6}
				r.replica(0).Lead(next, r.clock.Now())
			}

			got := (<-response).(*wire.FetchResponse).Topics[0].Partitions[0].ErrorCode
			if got != code(test.want) {
				t.Errorf("%s: got %v, want %v", name, kerr.ErrorForCode(got), test.want)
			}
		})
	}
}
