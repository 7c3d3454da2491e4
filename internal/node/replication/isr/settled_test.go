package isr

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestSettledLeaderProposesNothing(t *testing.T) {
	random, now := rand.New(rand.NewPCG(1, 2)), time.Unix(1, 0)
	replicas := []int32{1, 2, 3}
	l := NewLeader(Start{Self: 1, Assignment: Assignment{Replicas: replicas, ISR: replicas}, MinISR: 1, Now: now})
	brokers := func(int32) (Broker, bool) {
		return Broker{Epoch: 1, Fenced: random.IntN(4) == 0, Contact: Contact(random.IntN(3))}, true
	}
	settled := map[int]int{} // by the size of the ISR
	for range 20_000 {
		now = now.Add(time.Duration(random.Int64N(int64(testLag))))
		switch random.IntN(8) {
		case 0:
			l.Appended(l.logEnd+1, now)
		case 1:
			members := [][]int32{{1}, {1, 2}, {1, 3}, replicas}[random.IntN(4)]
			l.Committed(Assignment{Replicas: replicas, ISR: members, PartitionEpoch: l.a.PartitionEpoch + 1}, now)
		case 2:
			l.Refused()
		default:
			l.Fetched(Fetch{Follower: 2 + random.Int32N(2), BrokerEpoch: 1, Offset: max(l.logEnd-random.Int64N(4)/3, 0), Now: now})
		}
		was, high := l.Settled(), l.HighWatermark()
		p := l.Propose(now, testLag, brokers)
		if !was {
			continue
		}
		settled[len(l.ISR())]++
		if p != nil || !l.Settled() || l.HighWatermark() != high {
			t.Fatalf("a settled leader has changed: %+v, proposal %+v", l, p)
		}
	}
	if len(settled) != len(replicas) {
		t.Errorf("settled states by the size of the ISR: %v", settled)
	}
}
