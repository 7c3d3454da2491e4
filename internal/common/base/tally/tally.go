// Package tally turns conditions into numbers, for counts and gauges.
package tally

// OneIf returns 1 if the condition holds, and 0 otherwise.
func OneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}
