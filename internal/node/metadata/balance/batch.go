package balance

import "slices"

// DefaultRate is the default throttle, in bytes per second for each broker and direction.
const DefaultRate = 50_000_000

const (
	// batchSeconds of copying at the throttled rate fill a broker's share of a batch. A cancellation wastes that much.
	batchSeconds = 60
	// batchCopies bounds the replicas that one broker copies at a time.
	batchCopies = 50
	// MaxThrottled replicas keep a topic's list of them below the 32,767 bytes that a value may have.
	MaxThrottled = 1400
)

// Batches splits moves into groups that run one after another. Each move joins the first batch in which its
// destinations have capacity left, so that all brokers copy side by side. No batch mixes waves.
func Batches(moves []Move, rate int64) (batches [][]Move) {
	for len(moves) > 0 {
		end := slices.IndexFunc(moves, func(m Move) bool { return m.wave != moves[0].wave })
		if end < 0 {
			end = len(moves)
		}
		batches, moves = append(batches, batchWave(moves[:end], rate)...), moves[end:]
	}
	return batches
}

// liveWrites sums up, for each batch, what producers' writes to the moving partitions take of each throttle.
type liveWrites map[batchFlow]int64

type batchFlow struct {
	batch int
	Flow
}

// admit adds a move to a batch and reports true, unless that would leave less than half of a throttle for catching up.
func (w liveWrites) admit(batch int, m Move, adding []int32, throttle int64) bool {
	if m.Rate == 0 || len(adding) == 0 {
		return true
	}
	needs := liveWrites{{batch, Flow{m.leader, LeaderSide}}: m.Rate * int64(len(m.From)-1+len(adding))}
	for _, id := range adding {
		needs[batchFlow{batch, Flow{id, FollowerSide}}] = m.Rate
	}
	for f, need := range needs {
		if w[f] > 0 && w[f]+need > throttle/2 {
			return false
		}
	}
	for f, need := range needs {
		w[f] += need
	}
	return true
}

func batchWave(moves []Move, rate int64) [][]Move {
	type share struct {
		batch  int
		copies int
		bytes  int64
	}
	var batches [][]Move
	var replicas []int
	shares, writes, firstOpen := map[int32]share{}, liveWrites{}, 0
	for _, m := range moves {
		at, adding := firstOpen, m.Adding()
		for _, id := range adding {
			at = max(at, shares[id].batch)
		}
		for ; ; at++ {
			full := at < len(batches) && replicas[at] >= MaxThrottled
			if full && at == firstOpen {
				firstOpen++
			}
			if full {
				continue
			}
			if admitted := writes.admit(at, m, adding, rate); admitted {
				break
			}
		}
		if at == len(batches) {
			batches, replicas = append(batches, nil), append(replicas, 0)
		}
		batches[at], replicas[at] = append(batches[at], m), replicas[at]+len(m.From)
		for _, id := range adding {
			s := shares[id]
			if s.batch != at {
				s = share{batch: at}
			}
			s.copies, s.bytes = s.copies+1, s.bytes+m.Bytes
			if s.copies >= batchCopies || s.bytes/batchSeconds >= rate {
				s = share{batch: at + 1}
			}
			shares[id] = s
		}
	}
	return batches
}
