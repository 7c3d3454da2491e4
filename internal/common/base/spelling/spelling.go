// Package spelling measures how far a misspelled word is from a known one.
package spelling

// Distance returns the number of bytes to insert, remove or change so that a becomes b. It may return any number from
// limit upward once the limit is reached.
func Distance(a, b string, limit int) int {
	if len(a)-len(b) >= limit || len(b)-len(a) >= limit {
		return limit
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		diagonal := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := diagonal
			if a[i-1] != b[j-1] {
				cost = 1 + min(diagonal, row[j], row[j-1])
			}
			diagonal, row[j] = row[j], cost
		}
	}
	return row[len(b)]
}

// IsWithin reports whether a becomes b by at most so many edits.
func IsWithin(a, b string, edits int) bool { return Distance(a, b, edits+1) <= edits }
