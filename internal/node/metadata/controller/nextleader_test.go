package controller

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
	"weir/test/harness/testseed"
)

// Brokers that cannot see an election send clients to the leader that they predict.
func TestPredictedLeaderIsElected(t *testing.T) {
	for _, seed := range testseed.List(t, 60) {
		r := rand.New(rand.NewPCG(seed, 6))
		e := newDrainEnv(t)
		e.do("create t assign0=(1,2,3,4)", "alter topic name=t\nset min.insync.replicas=3")
		for id := int32(1); id <= 4; id++ {
			if r.IntN(3) == 0 {
				e.setDrain(id, new("manual"))
			}
			if r.IntN(6) == 0 {
				e.do(fmt.Sprintf("dead brokers=%d", id))
			}
		}
		if r.IntN(2) == 0 {
			e.do("failover") // the new controller has had no heartbeat
		}
		topic, _ := e.img.Topic("t")
		for range 50 {
			p := drawPartition(r)
			change, _ := e.core.change(e.img, topic, 0, p, brokerLeft{id: p.Leader})
			if predicted, elected := standing.NextLeader(e.img, p), leaderIn(change); predicted != elected {
				t.Fatalf("seed %d: predicted %d, but elected %d in %+v", seed, predicted, elected, *p)
			}
		}
	}
}

// drawPartition returns a partition with a leader, for four brokers and min.insync.replicas=3.
func drawPartition(r *rand.Rand) *image.Partition {
	shuffle := func(ids []int32) []int32 {
		ids = slices.Clone(ids)
		r.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		return ids
	}
	p := &image.Partition{Replicas: shuffle([]int32{1, 2, 3, 4})[:2+r.IntN(3)]}
	for _, id := range p.Replicas {
		directory := dir(int(id), 1)
		if r.IntN(8) == 0 {
			directory = uuid.DirLost
		}
		p.Directories = append(p.Directories, directory)
	}
	order, inSync := shuffle(p.Replicas), 1+r.IntN(len(p.Replicas))
	p.Leader, p.ISR = order[0], shuffle(order[:inSync])
	if inSync < 3 {
		p.ELR = order[inSync : inSync+r.IntN(len(order)-inSync+1)]
	}
	return p
}
