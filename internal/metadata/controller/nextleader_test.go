package controller

import (
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/metadata/image"
	"weir/internal/metadata/standing"
	"weir/internal/protocol/records"
	"weir/test/harness/testseed"
)

// Brokers that cannot see an election send clients to the leader that they predict.
func TestPredictedLeaderIsElected(t *testing.T) {
	for _, seed := range testseed.List(t, 40) {
		l := &life{t: t, seed: seed, r: rand.New(rand.NewPCG(seed, 6)), e: newEnv(30, seed%2 == 0)}
		l.e.apply(l.e.core.Activate(l.e.step()))
		for range 300 {
			l.step()
			if l.r.IntN(10) == 0 {
				l.toggleDrain(l.broker())
			}
			l.checkPredictions()
		}
	}
}

func (l *life) toggleDrain(id int32) {
	value := new("manual")
	if l.e.img.IsDrained(id) {
		value = nil
	}
	l.e.apply(Result{Records: []records.Versioned{drainRecord(id, value)}})
}

// checkPredictions asks what fencing each partition's leader would change, without applying that.
func (l *life) checkPredictions() {
	img := l.e.img
	for topic := range img.Topics() {
		for i, p := range topic.Partitions() {
			if p.Leader == image.NoLeader {
				continue
			}
			change, _ := l.e.core.change(img, topic, i, p, brokerLeft{id: p.Leader})
			elected := leaderIn(change)
			if !slices.Contains(p.ISR, elected) && !slices.Contains(p.ELR, elected) {
				elected = image.NoLeader // an unclean election is not predicted
			}
			if predicted := standing.NextLeader(img, p); predicted != elected {
				l.t.Fatalf("seed %d: predicted %d, but elected %d in %+v", l.seed, predicted, elected, *p)
			}
		}
	}
}
