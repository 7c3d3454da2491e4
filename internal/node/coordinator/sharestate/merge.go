package sharestate

// merge returns the union of stored and added at or above start: sorted, disjoint, and with equal neighbours joined.
// stored is in that form already; added may be in any order and overlap. Neither is modified.
func merge(stored, added []Batch, start int64) []Batch {
	if len(added) == 0 && (len(stored) == 0 || stored[0].First >= start) {
		return stored
	}
	return overlay(stored, normalize(added), start)
}

// normalize sorts batches and resolves their overlaps. It drops those that end before they begin.
func normalize(batches []Batch) []Batch {
	if disjoint(batches) {
		return batches
	}
	if len(batches) == 1 {
		return nil
	}
	half := len(batches) / 2
	return overlay(normalize(batches[:half]), normalize(batches[half:]), Unset)
}

func disjoint(batches []Batch) bool {
	for i, b := range batches {
		if b.First > b.Last || i > 0 && b.First <= batches[i-1].Last {
			return false
		}
	}
	return true
}

func (b Batch) outranks(other Batch) bool {
	return b.Count > other.Count || b.Count == other.Count && b.State > other.State
}

// overlay merges two sorted lists of disjoint batches, from the offset from on.
func overlay(a, b []Batch, from int64) []Batch {
	var out []Batch
	from = max(from, 0)
	for {
		a, b = dropBelow(a, from), dropBelow(b, from)
		if len(a) == 0 || len(b) > 0 && b[0].First < a[0].First {
			a, b = b, a
		}
		if len(a) == 0 {
			return out
		}
		next := a[0]
		next.First = max(next.First, from)
		switch {
		case len(b) == 0 || b[0].First > next.Last:
		case b[0].First > next.First:
			next.Last = b[0].First - 1
		default:
			next.Last = min(next.Last, b[0].Last)
			if b[0].outranks(next) {
				next.State, next.Count = b[0].State, b[0].Count
			}
		}
		if out == nil {
			out = make([]Batch, 0, len(a)+len(b))
		}
		out = appendJoined(out, next)
		if from = next.Last + 1; from < 0 {
			return out // the batch ends at the highest offset
		}
	}
}

func dropBelow(batches []Batch, offset int64) []Batch {
	for len(batches) > 0 && batches[0].Last < offset {
		batches = batches[1:]
	}
	return batches
}

func appendJoined(out []Batch, b Batch) []Batch {
	if n := len(out); n > 0 && out[n-1].Last+1 == b.First && out[n-1].State == b.State && out[n-1].Count == b.Count {
		out[n-1].Last = b.Last
		return out
	}
	return append(out, b)
}
