package balance

// DefaultRate is the default throttle, in bytes per second for each broker and direction.
const DefaultRate = 50_000_000

const (
	// batchSeconds of copying at the throttled rate fill a broker's share of a batch. A cancellation wastes that much.
	batchSeconds = 60
	// batchCopies bounds the replicas that one broker copies at a time.
	batchCopies = 50
	// batchReplicas keeps a topic's list of throttled replicas below the 32,767 bytes that a value may have.
	batchReplicas = 1400
)

// Batches splits moves into groups that run one after another. Each move joins the first batch in which its
// destinations have capacity left, so that all brokers copy side by side.
func Batches(moves []Move, rate int64) [][]Move {
	type share struct {
		batch  int
		copies int
		bytes  int64
	}
	var batches [][]Move
	var replicas []int
	shares, firstOpen := map[int32]share{}, 0
	for _, m := range moves {
		at, adding := firstOpen, m.Adding()
		for _, id := range adding {
			at = max(at, shares[id].batch)
		}
		for ; at < len(batches) && replicas[at] >= batchReplicas; at++ {
			if at == firstOpen {
				firstOpen++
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
