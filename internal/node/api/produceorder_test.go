package api

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/mirrored"
)

// newSequencedWriter returns a function that sends one producer's batch to partition 0, each on a new connection.
func (r *rig) newSequencedWriter() func(sequence int32) error {
	p := r.newProduce()
	return func(sequence int32) error {
		req := produceRequest(-1, 0)
		req.Topics[0].Partitions[0].Records = buildSequencedBatch(sequence)
		return kerr.ErrorForCode(r.rows(p.Handle(r.Context(), r.call(), req))[0].ErrorCode)
	}
}

func (r *rig) loseLeadership() (regain func()) {
	r.replica(0).Follow(2, 5, 5)
	return func() {
		r.replica(0).Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 6}, r.clock.Now())
	}
}

func TestBatchDoesNotOvertakeARefusedOne(t *testing.T) {
	for name, beginFault := range map[string]func(*rig) (end func()){
		"not the leader": (*rig).loseLeadership,
		"filling a disk": (*rig).refuseGrowth,
		"unknown topic": func(r *rig) func() {
			img := r.images.Image()
			r.images.publish(new(fakeImages).Image())
			return func() { r.images.publish(img) }
		},
		"no replica": func(r *rig) func() {
			all := r.replicas.byKey
			r.replicas.byKey = nil
			return func() { r.replicas.byKey = all }
		},
		"small ISR": func(r *rig) func() {
			usual := r.replica(0).Log().Config()
			strict := *usual
			strict.MinInsyncReplicas = 2
			r.replica(0).SetConfig(&strict)
			return func() { r.replica(0).SetConfig(usual) }
		},
		"ending mirror": func(r *rig) func() {
			mirrored.Set(r.replica(0), &mirror.Topic{State: mirror.Syncing})
			return func() { mirrored.Set(r.replica(0), &mirror.Topic{State: mirror.Ended}) }
		},
	} {
		for _, sequences := range [][]int32{{0, 1, 2}, {math.MaxInt32, 0, 1}} {
			r := newRig(t, 1, 1)
			write := r.newSequencedWriter()
			endFault := beginFault(r)
			for i, sequence := range sequences {
				if err := write(sequence); !kerr.IsRetriable(err) {
					t.Fatalf("%s: sequence %d got %v, want a retriable error", name, sequence, err)
				}
				if i == 0 {
					endFault()
				}
			}
			for _, sequence := range sequences {
				if err := write(sequence); err != nil {
					t.Fatalf("%s: the retry of sequence %d failed: %v", name, sequence, err)
				}
			}
		}
	}
}

func TestOrderRuleKeepsKafkasResponses(t *testing.T) {
	r := newRig(t, 1, 1)
	write := r.newSequencedWriter()
	if err := write(40); err != nil {
		t.Fatalf("an expired producer cannot continue: %v", err)
	}
	regain := r.loseLeadership()
	for _, sequence := range []int32{41, 42} {
		if err := write(sequence); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Fatalf("a follower responded to sequence %d with %v", sequence, err)
		}
	}
	regain()
	if err := r.newSequencedWriter()(41); err != nil { // as if another leader had taken the retry
		t.Fatal(err)
	}
	if err := write(42); err != nil {
		t.Errorf("a producer that the log knows was held back: %v", err)
	}
}

func TestProducerContinuesWithoutItsRefusedBatch(t *testing.T) {
	for pause, refusals := range map[time.Duration]int{2 * retryTimeout: 1, 2 * refusalLifetime: 0} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, 1)
			write := r.newSequencedWriter()
			regain := r.loseLeadership()
			for sequence := range int32(2) {
				if err := write(sequence); !errors.Is(err, kerr.NotLeaderForPartition) {
					t.Fatalf("a follower responded to sequence %d with %v", sequence, err)
				}
			}
			regain()
			time.Sleep(pause)
			for attempt := range refusals + 1 {
				if err := write(9); (err == nil) != (attempt == refusals) {
					t.Errorf("after %v, attempt %d got %v", pause, attempt, err)
				}
			}
		})
	}
}

func TestRefusalsTakeBoundedMemory(t *testing.T) {
	var s refusedBatches
	c := clock.NewManual(time.Unix(1, 0))
	const total = 3*maxRefusals + 1
	for id := range int64(total) {
		s.add(sequencedBatch{producerKey: producerKey{producerID: id}}, c.Now())
	}
	_, found := s.find(producerKey{producerID: total - maxRefusals}, c)
	if held := len(s.newer) + len(s.older); !found || held > 2*maxRefusals {
		t.Errorf("%d refusals are held; a recent one is among them: %t", held, found)
	}
	c.Advance(2 * refusalLifetime)
	s.find(producerKey{}, c)
	if held := len(s.newer) + len(s.older); held > 0 {
		t.Errorf("%d expired refusals are held", held)
	}
}
